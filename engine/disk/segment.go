package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	segmentExt = ".wal"
	// segmentHeaderBytes is the size of a segment's number, its salt and their checksum. Frames follow.
	segmentHeaderBytes = 8 + 8 + 4
)

// segment is one file of the log. Segments are numbered consecutively.
type segment struct {
	number  uint64
	salt    uint64
	start   Position    // of its first frame; set when it becomes active
	size    int64       // of the file, without zeros
	zeros   int64       // bytes after that: see zeroAhead
	file    File        // nil once the segment is complete and synced
	durable atomic.Bool // its first frame and all earlier segments are synced
	lost    bool        // see isLost; used only by maintain
}

func segmentName(number uint64) string { return fmt.Sprintf("%06d%s", number, segmentExt) }

func parseSegmentName(name string) (number uint64, ok bool) {
	number, err := strconv.ParseUint(strings.TrimSuffix(name, segmentExt), 10, 64)
	return number, err == nil && name == segmentName(number)
}

func segmentHeader(number, salt uint64) []byte {
	b := binary.LittleEndian.AppendUint64(nil, number)
	b = binary.LittleEndian.AppendUint64(b, salt)
	return binary.LittleEndian.AppendUint32(b, checksum(b))
}

// createSegment creates a durable segment. The first segment of a run starts with an empty frame.
func (l *Log) createSegment(number uint64, firstOfRun bool) (s *segment, err error) {
	s = &segment{number: number, salt: l.salts.Uint64()}
	content := segmentHeader(number, s.salt)
	if firstOfRun {
		content = append(content, make([]byte, frameHeaderBytes)...)
		sealFrame(content[segmentHeaderBytes:], s.salt, l.recovered, l.recovered)
		s.start = l.recovered
		s.durable.Store(true)
	}
	if err := l.disk.createAtomically(segmentName(number), content); err != nil {
		return nil, err
	}
	if s.file, err = l.disk.openSegment(number); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(s.file, content); err != nil { // seeks to the end
		return nil, errors.Join(err, s.close())
	}
	s.size = int64(len(content))
	l.fileBytes.Add(s.size)
	return s, nil
}

func (d *Disk) openSegment(number uint64) (File, error) {
	return d.guarded.OpenReadWrite(d.path(segmentName(number)), vfs.WriteCategoryUnspecified)
}

func (s *segment) close() error {
	file := s.file
	if file == nil {
		return nil
	}
	s.file = nil
	return file.Close()
}
