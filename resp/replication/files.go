package replication

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/kindredkv/kindred/resp/rdb"
)

// FileReader reads the units of a set, file by file.
type FileReader struct {
	set *FileSet
	// files stay open until Close, so that Verify and Next read the same ones even if a Redis replaces them.
	files  []*os.File
	next   int   // index of the next file to begin
	offset int64 // bytes read from disk

	rdb      *rdb.Reader // while it reads an RDB file, or what an append-only file begins with
	commands *Units      // while it reads commands
	verifies bool        // values are decoded as well
	records  records

	// Cut is how many bytes at the end of the last file are left out: a command or transaction without its end.
	Cut int64
	// Skipped counts, by type name, the keys that are left out because Kindred does not have their type.
	Skipped map[string]int
	// SkippedKeys are the first rdb.MaxSkippedKeys of them in each file.
	SkippedKeys []rdb.SkippedKey
}

// Open begins to read a set.
func (s *FileSet) Open() *FileReader {
	return &FileReader{set: s, records: records{unfinished: Unfinished}, Skipped: map[string]int{}}
}

// Close ends reading.
func (r *FileReader) Close() (err error) {
	for _, file := range r.files {
		err = errors.Join(err, file.Close())
	}
	r.files = nil
	return err
}

// Offset is how many bytes of all files were read from disk. It runs ahead of the units by a buffer.
func (r *FileReader) Offset() int64 { return r.offset }

// Commands reports whether the reader is in a command log, which depends on existing data, rather than in a snapshot.
func (r *FileReader) Commands() bool { return r.commands != nil }

// Summary is what Verify found in a set.
type Summary struct {
	HasCommands bool
	// Database is the highest database that is used.
	Database int
	// Skipped and SkippedKeys are the final values of the FileReader's fields.
	Skipped     map[string]int
	SkippedKeys []rdb.SkippedKey
}

// Verify reads all files to the end, checking their checksums and the encoding of every value and command, and rewinds.
// It must precede Next. onUnit is called for each unit, and its error stops the read.
func (r *FileReader) Verify(onUnit func() error) (*Summary, error) {
	r.verifies = true
	sum := &Summary{}
	for {
		u, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = onUnit()
		}
		if err != nil {
			return nil, err
		}
		sum.HasCommands, sum.Database = sum.HasCommands || r.Commands(), max(sum.Database, u.Database)
	}
	sum.Skipped, sum.SkippedKeys = r.Skipped, r.SkippedKeys
	*r = FileReader{set: r.set, files: r.files, records: r.records, Skipped: map[string]int{}}
	return sum, nil
}

// Next returns the next unit, or io.EOF after the last. Other errors name the file.
func (r *FileReader) Next() (*Unit, error) {
	for {
		if r.rdb == nil && r.commands == nil {
			if r.next == len(r.set.Names) {
				return nil, io.EOF
			}
			if err := r.begin(); err != nil {
				return nil, fmt.Errorf("%s: %w", r.set.Names[r.next], err)
			}
			r.next++
		}
		u, err := r.read()
		if err == nil {
			return u, nil
		}
		if !errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("%s: %w", r.set.Names[r.next-1], err)
		}
		r.commands = nil
	}
}

// begin starts on the next file.
func (r *FileReader) begin() error {
	for _, name := range r.set.Names[len(r.files):] {
		file, err := os.Open(name)
		if err != nil {
			return err
		}
		r.files = append(r.files, file)
	}
	file := r.files[r.next]
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	in, err := decompressed(counter{file, &r.offset})
	if err != nil {
		return err
	}
	head, err := in.Peek(9)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return err
	case rdb.IsFile(head):
		r.rdb = rdb.NewReader(in)
	case hasExtension(file.Name(), ".rdb") && !bytes.HasPrefix(head, []byte("*")):
		return rdb.ErrNoFile // an empty one would pass for an append-only file without commands
	default:
		r.commands = &Units{Commands: NewCommands(in)}
	}
	return nil
}

// read returns the next unit of the current file, or io.EOF.
func (r *FileReader) read() (*Unit, error) {
	if r.rdb != nil {
		record, err := r.rdb.Next()
		if err == nil {
			return r.unit(record)
		}
		if !errors.Is(err, io.EOF) {
			return nil, err
		}
		for name, n := range r.rdb.Skipped {
			r.Skipped[name] += n
		}
		r.SkippedKeys = append(r.SkippedKeys, r.rdb.SkippedKeys...)
		r.commands = &Units{Commands: NewCommands(r.rdb.Rest())}
		r.rdb = nil
	}
	whole := r.commands.Offset()
	u, err := r.commands.Next()
	if errors.Is(err, io.ErrUnexpectedEOF) && r.next == len(r.set.Names) {
		r.Cut = r.commands.Offset() - whole
		return nil, io.EOF
	}
	return u, err
}

func (r *FileReader) unit(record *rdb.Record) (*Unit, error) {
	if !r.verifies {
		return r.records.unit(record)
	}
	if record.Library == nil {
		if _, err := rdb.Decode(record.Payload, maxArgumentBytes); err != nil {
			return nil, fmt.Errorf("the value of %.100q: %w", record.Key, err)
		}
	}
	return &Unit{Database: record.Database}, nil
}

// counter adds the bytes that are read to n.
type counter struct {
	r io.Reader
	n *int64
}

func (c counter) Read(b []byte) (int, error) {
	n, err := c.r.Read(b)
	*c.n += int64(n)
	return n, err
}
