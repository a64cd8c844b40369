package cli

import (
	"errors"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// rangeBytes is the length above which a string is restored in ranges, and the most that one has. Nodes then need no
// memory for the whole string, and a serial key stays within the limit on one write.
const rangeBytes = 4 << 20

// stringSplitter passes on the records of a unit, but turns those of a long string into First with an empty string, any
// number of Range, and Last without cells.
type stringSplitter struct {
	visit        func(backup.Record) error
	offset, size int // within the current string
}

func (s *stringSplitter) add(r backup.Record) error {
	if s.offset < s.size {
		if r.Form != backup.Rest || len(r.Object) > s.size-s.offset {
			return backup.ErrMalformed
		}
		return s.addRanges(r.Key, r.Object)
	}
	if r.Form != backup.Whole || r.Size <= rangeBytes {
		return s.visit(r)
	}
	emptied, text, ok := object.CutString(r.Object, r.Size)
	if !ok {
		return s.visit(r)
	}
	s.offset, s.size = 0, len(text)+r.Size-len(r.Object)
	if err := s.visit(backup.Record{Form: backup.First, Key: r.Key, Size: len(emptied), Object: emptied}); err != nil {
		return err
	}
	return s.addRanges(r.Key, text)
}

func (s *stringSplitter) addRanges(key object.Key, text []byte) error {
	for part := range slices.Chunk(text, rangeBytes) {
		s.offset += len(part)
		if err := s.visit(backup.Record{Form: backup.Range, Key: key, Size: s.offset, Object: part}); err != nil {
			return err
		}
	}
	if s.offset < s.size {
		return nil
	}
	nothing := object.Append(nil, &object.Object{})
	return s.visit(backup.Record{Form: backup.Last, Key: key, Size: len(nothing), Object: nothing})
}

// refusesRanges reports whether an error is how an older node, or an older coordinator, answers a Range.
func refusesRanges(err error) bool {
	r, refused := errors.AsType[refusal](err)
	return (refused && r.why == command.ErrSyntax) || strings.HasSuffix(replyError(err), backup.ErrMalformed.Error())
}
