package replication

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestChoose(t *testing.T) {
	const manifest = "appendonlydir/appendonly.aof.manifest"
	for _, c := range []struct{ files, conf, want string }{
		{"dump.rdb", "", "dump.rdb"},
		{"dump.rdb old.rdb", "", "dump.rdb"},
		{"6380.rdb.gz temp-17.rdb", "", "6380.rdb.gz"},
		{"a.rdb b.rdb", "", "it has a.rdb and b.rdb: name one of them"},
		{"a.rdb b.rdb", `dbfilename "b.rdb"`, "b.rdb"},
		{"dump.rdb " + manifest, "", manifest},
		{"dump.rdb " + manifest, "appendonly no", "dump.rdb"},
		{"a.rdb b.rdb log/x.manifest", "", "log/x.manifest"},
		{"dump.rdb appendonly.aof", "", "appendonly.aof"},
		{"x.1.base.rdb x.1.incr.aof x.manifest", "", "x.manifest"},
		{"notes.txt", "", "it has no RDB file, append-only file or manifest"},
	} {
		dir := fstest.MapFS{"redis.conf": {Data: []byte(c.conf)}}
		for name := range strings.FieldsSeq(c.files) {
			dir[name] = &fstest.MapFile{}
		}
		got, choice, err := choose(dir)
		if !strings.HasPrefix(choice, got) {
			t.Errorf("%s: %q does not name %s", c.files, choice, got)
		}
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s with %q: %s, want %s", c.files, c.conf, got, c.want)
		}
	}
}

// deniedFS is a directory of which one name cannot be opened.
type deniedFS struct {
	fs.FS
	denied string
}

func (d deniedFS) Open(name string) (fs.File, error) {
	if name == d.denied || strings.HasPrefix(name, d.denied+"/") {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrPermission}
	}
	return d.FS.Open(name)
}

func TestUnreadableFilesAreNotTakenAsAbsent(t *testing.T) {
	const manifest = "appendonlydir/appendonly.aof.manifest"
	for _, c := range []struct{ files, conf, denied, want string }{
		{"dump.rdb " + manifest, "", "appendonlydir", "open appendonlydir: permission denied"},
		{"dump.rdb " + manifest, "appendonly no", "appendonlydir", "dump.rdb"},
		{"dump.rdb " + manifest, "appendonly no", "redis.conf", "open redis.conf: permission denied"},
		{"dump.rdb", "appendonly no", "redis.conf", "dump.rdb"},
		{"dump.rdb lost+found/1", "", "lost+found", "dump.rdb"},
	} {
		dir := fstest.MapFS{"redis.conf": {Data: []byte(c.conf)}}
		for name := range strings.FieldsSeq(c.files) {
			dir[name] = &fstest.MapFile{}
		}
		got, _, err := choose(deniedFS{dir, c.denied})
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s with %q, without %s: %s, want %s", c.files, c.conf, c.denied, got, c.want)
		}
	}
}

func zipped(t *testing.T, text string) string {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, err := io.WriteString(z, text)
	if err := errors.Join(err, z.Close()); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func writeFile(t *testing.T, dir, name, text string) string {
	name = filepath.Join(dir, name)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestCompressedDirectory(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir, "a.manifest.gz", zipped(t, "file a.rdb seq 1 type b\nfile a.aof seq 1 type i\n"))
	writeFile(t, dir, "a.rdb.gz", zipped(t, rdbFile(t, "k")))
	writeFile(t, dir, "a.aof.gz", zipped(t, wire("SET a 1")))
	if got, _, err := all(dir); err != nil || fmt.Sprint(got) != "[1 RESTORE k 5 0 SET a 1]" {
		t.Errorf("%q, %v", got, err)
	}
}

func verified(t *testing.T, name string) (*FileReader, *Summary, error) {
	set, err := FindFiles(name)
	if err != nil {
		t.Fatal(err)
	}
	r := set.Open()
	t.Cleanup(func() { _ = r.Close() })
	summary, err := r.Verify(func() error { return nil })
	return r, summary, err
}

func TestVerifyFindsDamage(t *testing.T) {
	const noChecksum = "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	commands := zipped(t, wire("SET a 1", "SET b 2"))
	for name, c := range map[string]struct{ text, want string }{
		"flipped.rdb":   {strings.Replace(rdbFile(t, "k"), "\x01x", "\x01y", 1), "checksum"},
		"duplicate.rdb": {"REDIS0011\x02\x03set\x02\x01a\x01a" + noChecksum, `the value of "set"`},
		"empty.rdb":     {"", "no RDB file"},
		"cut.aof.gz":    {commands[:len(commands)-12], "truncated"},
		"garbage.aof":   {wire("SET a 1") + "hello\r\n" + wire("SET b 2"), "bad format"},
	} {
		_, _, err := verified(t, writeFile(t, t.TempDir(), name, c.text))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// What is read after Verify is the file that was verified, although a Redis has replaced it.
func TestVerifyRewinds(t *testing.T) {
	dir := t.TempDir()
	name := writeFile(t, dir, "dump.rdb", "REDIS0004\x1c\x01a\x01\x00\x00\x03\x01x\xfe\x03\x00\x01k\x01v\xff")
	r, summary, err := verified(t, name)
	if err != nil || summary.HasCommands || summary.Database != 3 || len(summary.SkippedKeys) != 1 {
		t.Fatalf("%+v, %v", summary, err)
	}
	if err := os.Rename(writeFile(t, dir, "new", rdbFile(t, "other")), name); err != nil {
		t.Fatal(err)
	}
	if u, err := r.Next(); err != nil || string(u.Commands[0][1]) != "k" {
		t.Errorf("%v, %v", u, err)
	}
}
