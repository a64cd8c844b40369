package replication

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/kindredkv/kindred/resp/rdb"
)

// wire is commands as clients send them.
func wire(lines ...string) string {
	var b strings.Builder
	for _, line := range lines {
		words := strings.Fields(line)
		fmt.Fprintf(&b, "*%d\r\n", len(words))
		for _, w := range words {
			fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(w), w)
		}
	}
	return b.String()
}

// formatUnit formats a unit as a line: its database and its commands.
func formatUnit(u *Unit) string {
	var commands []string
	for _, args := range u.Commands {
		commands = append(commands, string(bytes.Join(args, []byte(" "))))
	}
	return fmt.Sprintf("%d %s", u.Database, strings.Join(commands, "; "))
}

func TestUnits(t *testing.T) {
	text := "#TS:1700000000\r\n" + wire("SET a 1", "SELECT 3", "PING") + "\n" + wire("multi", "INCR a", "SELECT 4",
		"INCR b", "EXEC", "MULTI", "EXEC", "DEL c")
	want := []string{"0 SET a 1", "3 PING", "3 INCR a; SELECT 4; INCR b", "4 DEL c"}
	u := &Units{Commands: NewCommands(iotest.OneByteReader(strings.NewReader(text)))}
	end := int64(0)
	for _, line := range want {
		got, err := u.Next()
		if err != nil || formatUnit(got) != line {
			t.Fatalf("%v, %v; want %s", got, err, line)
		}
		if got.Begin != end || got.End <= end {
			t.Errorf("%s is from %d to %d, behind %d", line, got.Begin, got.End, end)
		}
		end = got.End
	}
	if _, err := u.Next(); err != io.EOF || end != int64(len(text)) {
		t.Errorf("at %d of %d: %v", end, len(text), err)
	}
}

func TestNoUnits(t *testing.T) {
	whole := wire("MULTI", "SET a 1", "EXEC")
	for cut := 1; cut < len(whole); cut++ {
		_, err := (&Units{Commands: NewCommands(strings.NewReader(whole[:cut]))}).Next()
		if err != io.ErrUnexpectedEOF {
			t.Fatalf("cut at %d: %v", cut, err)
		}
	}
	for _, text := range []string{
		"SET a 1\r\n", "*0\r\n", "*-1\r\n", "*99999999999\r\n", "*1\r\n:1\r\n", "*1\r\n$-1\r\n", "*1\r\n$1\r\nabc",
		"*1\r\n$99999999999\r\n", wire("EXEC"), wire("SELECT x"), strings.Repeat("*", 1<<17),
	} {
		if _, err := (&Units{Commands: NewCommands(strings.NewReader(text))}).Next(); !errors.Is(err, ErrFormat) {
			t.Errorf("%.20q: %v", text, err)
		}
	}
}

// rdbFile is an RDB file with one string in database 1.
func rdbFile(t *testing.T, key string) string {
	var b bytes.Buffer
	f := rdb.NewFile(&b, time.Now())
	v := &rdb.Value{Kind: rdb.String, Elements: [][]byte{[]byte("x")}}
	err := errors.Join(f.Add(1, key, 5, v.Contents()), f.End())
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// Each kind of file that a Redis leaves is found by its name, and read in its order.
func TestSets(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("dump.rdb", rdbFile(t, "k"))
	write("plain.aof", wire("SET a 1", "INCR a"))
	write("preamble.aof", rdbFile(t, "p")+wire("SET a 1")+wire("INCR a")[:9])
	write("parts/a.aof.manifest", "file a.aof.2.base.rdb seq 2 type b\nfile a.aof.1.incr.aof seq 1 type h\nfile "+
		"a.aof.4.incr.aof seq 4 type i\nfile \"a aof\" seq 3 type i\n")
	write("parts/a.aof.2.base.rdb", rdbFile(t, "b"))
	write("parts/a aof", wire("SET three 3"))
	write("parts/a.aof.4.incr.aof", wire("SET four 4", "MULTI", "INCR four"))
	write("broken/a.manifest", "file one seq 1 type i\nfile two seq 2 type i\n")
	write("broken/one", wire("SET a 1")[:9])
	write("broken/two", wire("SET a 1"))
	write("outside/a.manifest", "file ../plain.aof seq 1 type i\n")
	write("none/x", "")
	restored := func(key string) string { return "1 RESTORE " + key + " 5" }
	for _, c := range []struct {
		name  string
		want  []string
		cut   int64
		fault string
	}{
		{"dump.rdb", []string{restored("k")}, 0, ""},
		{"plain.aof", []string{"0 SET a 1", "0 INCR a"}, 0, ""},
		{"preamble.aof", []string{restored("p"), "0 SET a 1"}, 9, ""},
		{"parts", []string{restored("b"), "0 SET three 3", "0 SET four 4"}, int64(len(wire("MULTI", "INCR four"))), ""},
		{"parts/a.aof.manifest", []string{restored("b"), "0 SET three 3", "0 SET four 4"},
			int64(len(wire("MULTI", "INCR four"))), ""},
		{"broken", nil, 0, "unexpected EOF"},
		{"outside", nil, 0, "no line of a manifest"},
		{"none", nil, 0, "has no RDB file"},
		{"missing.rdb", nil, 0, "no such file"},
	} {
		got, cut, err := all(filepath.Join(dir, c.name))
		if fmt.Sprint(got) != fmt.Sprint(c.want) || cut != c.cut || err == nil != (c.fault == "") ||
			(err != nil && !strings.Contains(err.Error(), c.fault)) {
			t.Errorf("%s: %q, %d bytes cut, %v; want %q, %d, %q", c.name, got, cut, err, c.want, c.cut, c.fault)
		}
	}
}

// all reads the files that a name resolves to. It keeps only the first words of RESTORE.
func all(name string) (lines []string, cut int64, err error) {
	set, err := FindFiles(name)
	if err != nil {
		return nil, 0, err
	}
	r := set.Open()
	defer func() { _ = r.Close() }() // only read
	for {
		u, err := r.Next()
		if errors.Is(err, io.EOF) {
			if r.Offset() != set.Bytes {
				return lines, r.Cut, fmt.Errorf("the end is at %d of %d", r.Offset(), set.Bytes)
			}
			return lines, r.Cut, nil
		}
		if err != nil {
			return lines, r.Cut, err
		}
		if u.Sets {
			u.Commands[0] = u.Commands[0][:3]
		}
		lines = append(lines, formatUnit(u))
	}
}

func FuzzCommands(f *testing.F) {
	f.Add([]byte(wire("MULTI", "SET a 1", "EXEC", "SELECT 2", "DEL x")))
	f.Add([]byte("#TS:1\r\n\n*1\r\n$1\r\nx\r\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		u := &Units{Commands: NewCommands(bytes.NewReader(text))}
		for {
			got, err := u.Next()
			if err != nil {
				return
			}
			if got.End <= got.Begin || got.End > int64(len(text)) || len(got.Commands) == 0 {
				t.Fatalf("%+v of %d bytes", got, len(text))
			}
		}
	})
}
