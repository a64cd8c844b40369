package replication

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// valkeyRDB and its frame are what Valkey 9.2.2 saved with rdbcompression lz4. Only the frame has checksums.
const (
	valkeyRDB = "VALKEY081\xfa\x0avalkey-ver\x059.2.2\xfa\x0aredis-bits\xc0@\xfa\x05ctime\xc2\x8c\xe8Bk" +
		"\xfa\x08used-mem\xc2X.\x1b\x00\xfa\x08aof-base\xc0\x00\xfe\x00\xfb\x02\x00\x00\x01k\x01v" +
		"\x17\x01p\x01\x02/a\x01\x01f\x01v\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	valkeyLZ4 = "VCS\x01\x01\x00\x01\x04\x22M\x18T@\xaeo\x00\x00\x80" + valkeyRDB +
		"x\x0e\x84V\x00\x00\x00\x00x\x0e\x84V"
)

func compressed(t *testing.T, text string, writer func(io.Writer) io.WriteCloser) string {
	var b bytes.Buffer
	w := writer(&b)
	if _, err := io.WriteString(w, text); errors.Join(err, w.Close()) != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestCompressedFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "dump.rdb")
	units := func(file string) (string, error) {
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		lines, _, err := all(path)
		return fmt.Sprint(lines), err
	}
	withZstd := func(w io.Writer) io.WriteCloser {
		z, err := zstd.NewWriter(w)
		if err != nil {
			t.Fatal(err)
		}
		return z
	}
	const want = "[0 RESTORE k 0]"
	for name, file := range map[string]string{
		"lz4":          valkeyLZ4,
		"zstd":         "VCS\x01\x02\x00\x01" + compressed(t, valkeyRDB, withZstd),
		"lz4 and gzip": compressed(t, valkeyLZ4, func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }),
	} {
		if got, err := units(file); err != nil || got != want {
			t.Errorf("%s: %s, %v", name, got, err)
		}
		for i := range len(file) {
			if got, err := units(file[:i]); err == nil {
				t.Errorf("%s: its first %d of %d bytes give %s", name, i, len(file), got)
			}
			damaged := []byte(file)
			damaged[i] ^= 1
			if got, err := units(string(damaged)); err == nil && got != want {
				t.Errorf("%s: with byte %d changed it gives %s", name, i, got)
			}
		}
	}
	if _, err := units("VCS\x01\x09\x00\x01"); !errors.Is(err, ErrFormat) {
		t.Errorf("an unknown codec: %v", err)
	}
}
