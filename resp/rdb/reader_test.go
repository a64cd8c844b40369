package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/internal/testkit"
)

// closed is a file of a head and records, with its sum.
func closed(body string) []byte {
	b := append([]byte(body), opEnd)
	return binary.LittleEndian.AppendUint64(b, checksum(b))
}

// read is all that a file has, with the parts of values put together.
func read(r *Reader) (all []Record, values []*Value, err error) {
	for {
		rec, err := r.Next()
		if err != nil {
			if errors.Is(err, io.EOF) {
				err = nil
			}
			return all, values, err
		}
		var v *Value
		if rec.Library == nil {
			if v, err = Decode(bytes.Clone(rec.Payload), 1<<30); err != nil {
				return all, values, err
			}
		}
		if rec.Part > 0 {
			last := values[len(values)-1]
			last.Elements = append(last.Elements, v.Elements...)
			last.Members = append(last.Members, v.Members...)
			last.Deadlines = append(last.Deadlines, v.Deadlines...)
			if v.Stream != nil {
				v.Stream.Entries = append(last.Stream.Entries, v.Stream.Entries...)
				last.Stream = v.Stream
			}
			continue
		}
		values = append(values, v)
		all = append(all, Record{Library: rec.Library, Database: rec.Database, Key: rec.Key, Expires: rec.Expires})
	}
}

// A file that File writes can be read in chunks of any size, and the data after it is left unread.
func TestFilesAreRead(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var b bytes.Buffer
		f := NewFile(&b, time.Unix(1700000000, 0))
		f.Libraries([]string{"#!lua name=x"})
		wanted, values := []Record{{Library: []byte("#!lua name=x")}}, []*Value{nil}
		for i := range rapid.IntRange(0, 5).Draw(t, "keys") {
			v := drawValue(t)
			r := Record{
				Database: rapid.IntRange(0, 3).Draw(t, "database"), Key: fmt.Append(nil, i),
				Expires: rapid.SampledFrom([]int64{0, 1, 1 << 40}).Draw(t, "expires"),
			}
			if err := f.Add(r.Database, string(r.Key), r.Expires, v.Contents()); err != nil {
				t.Fatal(err)
			}
			wanted, values = append(wanted, r), append(values, v)
		}
		if err := f.End(); err != nil {
			t.Fatal(err)
		}
		size := b.Len()
		b.WriteString("more")
		r := NewReader(iotest.HalfReader(bytes.NewReader(b.Bytes())))
		all, got, err := read(r)
		if err != nil || !reflect.DeepEqual(all, wanted) || !reflect.DeepEqual(got, values) {
			t.Fatalf("%v became %v (%v)", wanted, all, err)
		}
		if rest, err := io.ReadAll(r.Rest()); string(rest) != "more" || err != nil || r.Offset() != int64(size) {
			t.Fatalf("behind byte %d: %q, %v, want byte %d", r.Offset(), rest, err, size)
		}
		cut := rapid.IntRange(0, size-1).Draw(t, "cut")
		if _, _, err := read(NewReader(bytes.NewReader(b.Bytes()[:cut]))); !errors.Is(err, io.ErrUnexpectedEOF) &&
			!errors.Is(err, ErrNoFile) {
			t.Fatalf("cut at %d: %v", cut, err)
		}
		damaged := bytes.Clone(b.Bytes())
		damaged[rapid.IntRange(0, size-9).Draw(t, "at")] ^= 1 << rapid.IntRange(0, 7).Draw(t, "bit")
		if _, _, err := read(NewReader(bytes.NewReader(damaged))); err == nil {
			t.Fatal("a flipped bit was not seen")
		}
	})
}

// A damaged version does not hide that the file has a checksum.
func TestDamagedVersion(t *testing.T) {
	var b bytes.Buffer
	f := NewFile(&b, time.Unix(1700000000, 0))
	list := &Value{Kind: List, Elements: [][]byte{{0}}}
	if err := errors.Join(f.Add(0, "k", 0, list.Contents()), f.End()); err != nil {
		t.Fatal(err)
	}
	for version := 1; version < versionSummed; version++ {
		damaged := bytes.Clone(b.Bytes())
		copy(damaged, fmt.Appendf(nil, "REDIS%04d", version))
		if _, _, err := read(NewReader(bytes.NewReader(damaged))); !errors.Is(err, ErrFormat) {
			t.Errorf("version %d: %v", version, err)
		}
	}
}

// A large collection comes in parts that are values of their own.
func TestParts(t *testing.T) {
	const partBytes = 1 << 10
	long := bytes.Repeat([]byte("x"), partBytes/4)
	list, hash, zset := &Value{Kind: List}, &Value{Kind: Hash}, &Value{Kind: ZSet}
	for i := range 9 {
		name := fmt.Append(nil, i, string(long))
		list.Elements = append(list.Elements, name)
		hash.Elements = append(hash.Elements, name, []byte{})
		hash.Deadlines = append(hash.Deadlines, int64(i)*1000)
		zset.Members = append(zset.Members, Member{name, float64(i)})
	}
	for _, v := range []*Value{list, hash, zset} {
		var b bytes.Buffer
		f := NewFile(&b, time.Now())
		if err := errors.Join(f.Add(0, "large", 5, v.Contents()), f.End()); err != nil {
			t.Fatal(err)
		}
		r := NewReader(bytes.NewReader(b.Bytes()))
		r.partBytes = partBytes
		var got Value
		for part := 0; ; part++ {
			rec, err := r.Next()
			if err != nil {
				t.Fatal(err)
			}
			if rec.Part != part || string(rec.Key) != "large" || rec.Expires != 5 || len(rec.Payload) > 2*partBytes {
				t.Fatalf("part %d is %d of %q with %d bytes", part, rec.Part, rec.Key, len(rec.Payload))
			}
			of, err := Decode(bytes.Clone(rec.Payload), 1<<30)
			if err != nil {
				t.Fatal(err)
			}
			got.Kind = of.Kind
			got.Elements, got.Members, got.Deadlines = append(got.Elements, of.Elements...),
				append(got.Members, of.Members...), append(got.Deadlines, of.Deadlines...)
			if !rec.More {
				if part < 2 {
					t.Errorf("%d parts", part+1)
				}
				break
			}
		}
		if !reflect.DeepEqual(&got, v) {
			t.Error("the parts are another value")
		}
	}
}

// A long string comes in parts too, however Redis has stored it.
func TestPartsOfStrings(t *testing.T) {
	const partBytes = 1 << 10
	rng := rand.New(rand.NewPCG(testkit.Seed, 1))
	var text, packed []byte
	for len(text) <= wholeParts*partBytes {
		literal := fmt.Append(nil, rng.Int64())
		text, packed = append(text, literal...), append(append(packed, byte(len(literal)-1)), literal...)
		n, back := 9+rng.IntN(256), 1+rng.IntN(min(len(text), []int{3, maxDistance}[rng.IntN(2)]))
		packed = append(packed, 7<<5|byte((back-1)>>8), byte(n-9), byte(back-1))
		for range n {
			text = append(text, text[len(text)-back])
		}
	}
	compressed := func(in []byte, size int) []byte {
		return append(appendLength(appendLength([]byte{special | lzfText}, len(in)), size), in...)
	}
	for name, c := range map[string]struct {
		stored []byte
		err    error
	}{
		"plain":      {appendString(nil, text), io.EOF},
		"compressed": {compressed(packed, len(text)), io.EOF},
		"too short":  {compressed(packed, len(text)+1), ErrFormat},
		"too long":   {compressed(packed, len(text)-1), ErrFormat},
		"left over":  {compressed(append(bytes.Clone(packed), 0, 'x'), len(text)), ErrFormat},
	} {
		r := NewReader(bytes.NewReader(slices.Concat([]byte("REDIS0004\x00\x01k"), c.stored, []byte{opEnd})))
		r.partBytes = partBytes
		var got []byte
		rec, err := r.Next()
		for ; err == nil; rec, err = r.Next() {
			v, invalid := Decode(bytes.Clone(rec.Payload), 2*partBytes)
			if invalid != nil || len(rec.Payload) > 2*partBytes {
				t.Fatalf("%s: part %d has %d bytes: %v", name, rec.Part, len(rec.Payload), invalid)
			}
			got = append(got, v.Elements[0]...)
			if rec.More != (len(got) < len(text)) && c.err == io.EOF {
				t.Fatalf("%s: More is %t after %d bytes", name, rec.More, len(got))
			}
		}
		if !errors.Is(err, c.err) || (c.err == io.EOF && !bytes.Equal(got, text)) {
			t.Errorf("%s: %d of %d bytes and %v, want %v", name, len(got), len(text), err, c.err)
		}
	}
}

// The parts of a stream have its entries, and the last has all the rest, in every form that is written.
func TestPartsOfStreams(t *testing.T) {
	whole := &Stream{Last: ID{2000, 0}, MaxDeleted: ID{7, 7}, Added: 1500, Idempotence: &Idempotence{Duration: 5}}
	for i := range uint64(1000) {
		whole.Entries = append(whole.Entries, Entry{ID{1 + i, 1}, [][]byte{[]byte("f"), fmt.Appendf(nil, "%99d", i)}})
	}
	whole.Groups = []Group{{
		Name: []byte("g"), Last: ID{2, 1}, Read: 2, Consumers: []Consumer{{[]byte("c"), 9, 8}}, Nacked: []ID{{2, 1}},
		Pending: []Pending{{ID{1, 1}, 5, 1, 0}, {ID{2, 1}, 0, 1, NoConsumer}},
	}}
	for form := range streamForms {
		payload := encodeStream(whole, form)
		want, err := Decode(payload, 1<<30)
		if err != nil {
			t.Fatal(err)
		}
		r := NewReader(bytes.NewReader(closed("REDIS0012" + string(payload[:1]) + "\x01k" +
			string(payload[1:len(payload)-footer]))))
		r.partBytes = 1 << 10
		all, values, err := read(r)
		if err != nil || len(all) != 1 || r.record.Part < 10 {
			t.Fatalf("form %d: %d keys in %d parts, %v", form, len(all), r.record.Part, err)
		}
		if !reflect.DeepEqual(values[0], want) {
			t.Errorf("form %d: the parts are another stream", form)
		}
	}
}

// What older and newer versions write, and other programs, in the smallest files.
func TestVersions(t *testing.T) {
	const at = "\x88\x13\x00\x00\x00\x00\x00\x00" // 5000
	for name, c := range map[string]struct {
		file []byte
		want string
	}{
		"2.8: seconds and a zipmap": {closed(
			"REDIS0006\xfe\x00\xfd\x05\x00\x00\x00\x09\x01h\x0d\x02\x01f\x03\x00bar\x01g\x00\x00\xff"),
			"0 h 5000 [f bar g ]"},
		"2.4: no sum": {append([]byte("REDIS0003\xfe\x02\x00\x01k\x01v"), opEnd), "2 k 0 [v]"},
		"a sum that is not there": {append([]byte("REDIS0009\x00\x01k\x01v\xff"), make([]byte, 8)...),
			"0 k 0 [v]"},
		"hints": {closed(
			"REDIS0011\xfa\x01a\xc0\x07\xfb\x01\x00\xf4\x05\x01\x00\xf8\x0a\xf9\x05\x00\x01k\x01v"), "0 k 0 [v]"},
		"modules": {closed(
			"REDIS0011\xf7\x81\x00\x00\x00\x00\x00\x00\x04\x00\x02\x01\x05\x01x\x00" +
				"\x07\x01m\x81\x00\x00\x00\x00\x00\x00\x04\x00\x03abcd\x04abcdefgh\x00\x00\x01k\x01v"), "0 k 0 [v]"},
		"8.4: notes of modules on keys": {closed("REDIS0014\xf3\x01kmet\x02\x05\x00\x00\x01k\x01v"), "0 k 0 [v]"},
		"Valkey 9: deadlines of fields": {closed("VALKEY080\x16\x01h\x02\x01a\x01b" + at +
			"\x01c\x01d\xff\xff\xff\xff\xff\xff\xff\xff"), "0 h 0 [a b c d] [5000 0]"},
		"8.6: producers": {closed(
			"REDIS0013\x1a\x01s\x00\x00\x01\x01\x00\x00\x00\x00\x01\x00\x05\x05\x01\x01p\x01\x01i\x01\x01\x01\x00"),
			"0 s 0 [] 1 1"},
	} {
		r := NewReader(bytes.NewReader(c.file))
		all, values, err := read(r)
		got := ""
		if err == nil && len(all) == 1 {
			got = fmt.Sprintf("%d %s %d %s", all[0].Database, all[0].Key, all[0].Expires, values[0].Elements)
			if values[0].Deadlines != nil {
				got += fmt.Sprint(" ", values[0].Deadlines)
			}
			if s := values[0].Stream; s != nil {
				got += fmt.Sprint(" ", s.Last.MS, " ", s.Added)
			}
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q: %v", name, got, c.want, err)
		}
		if name == "modules" && (len(r.Skipped) != 1 || r.Skipped["AAAAAAAAB"] != 1) {
			t.Errorf("left out: %v", r.Skipped)
		}
	}
	for name, file := range map[string][]byte{
		"a type to come":           closed("REDIS0017\x63\x01k\x01v"),
		"a release candidate":      closed("REDIS0012\x16\x01h\x01\x00\x01a\x01b"),
		"a module before 4.0":      closed("REDIS0008\x06\x01k\x01v"),
		"a module without its end": closed("REDIS0011\x07\x01m\x04\x09"),
		"slots on their way":       closed("VALKEY080\xf3\x01"),
	} {
		if all, _, err := read(NewReader(bytes.NewReader(file))); !errors.Is(err, ErrFormat) {
			t.Errorf("%s: %v, %v", name, all, err)
		}
	}
	if _, err := NewReader(strings.NewReader("*1\r\n$4\r\nPING\r\n")).Next(); err != ErrNoFile {
		t.Errorf("commands: %v", err)
	}
}

// Whatever lengths a file claims, no more is allocated than it has.
func TestLengthsWithoutBytes(t *testing.T) {
	const most = "\x81\x00\x00\x00\x7f\xff\xff\xff\xff"
	for _, body := range []string{
		"\x00" + most, "\x00\x01k" + most, "\x01\x01k" + most, "\x01\x01k\x01" + most, "\x0f\x01k" + most,
		"\xfa" + most, "\xf5" + most, "\xf5\xc3\x05" + most + "abcde", "\x0a\x01k\xc3" + most + most,
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, _, err := read(NewReader(strings.NewReader("REDIS0011" + body)))
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; err == nil || took > 4<<20 {
			t.Errorf("%q: %v, and %d bytes", body, err, took)
		}
	}
}

// What redis-server writes with each of its encodings is read.
func TestReadRedis(t *testing.T) {
	socket := testkit.StartRedis(t, "--list-max-listpack-size", "3", "--stream-node-max-entries", "2")
	client := exec.Command("redis-cli", "-s", socket)
	client.Stdin = strings.NewReader(`set int 12345
set long aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa PXAT 99999999999999
rpush list a 1 -70000 b c d
sadd ints 1 2 70000
sadd words a b 3
hset hash a 1 b 2
zadd zset 1.5 a -inf b
xadd stream 1-1 f v
xadd stream 1-2 f v
xadd stream 2-1 g w
xgroup create stream group 0
xreadgroup group group bob count 1 streams stream >
select 3
eval "for i=1,600 do redis.call('hset','hash',i,i) redis.call('zadd','zset',i,i) redis.call('sadd','set','x'..i) end" 0
save
`)
	if out, err := client.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	file, err := exec.Command("cat", filepath.Join(filepath.Dir(socket), "dump.rdb")).Output()
	if err != nil {
		t.Fatal(err)
	}
	all, values, err := read(NewReader(bytes.NewReader(file)))
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for i, r := range all {
		v := values[i]
		text := fmt.Sprintf("%d: %d elements", r.Database, len(v.Elements)+len(v.Members))
		if r.Expires != 0 {
			text += fmt.Sprint(" until ", r.Expires)
		}
		if v.Stream != nil {
			text = fmt.Sprintf("%d entries, %d pending for %s",
				len(v.Stream.Entries), len(v.Stream.Groups[0].Pending), v.Stream.Groups[0].Consumers[0].Name)
		}
		got[fmt.Sprint(r.Database, string(r.Key))] = text
	}
	want := map[string]string{
		"0int": "0: 1 elements", "0long": "0: 1 elements until 99999999999999", "0list": "0: 6 elements",
		"0ints": "0: 3 elements", "0words": "0: 3 elements",
		"0hash": "0: 4 elements", "0zset": "0: 2 elements", "0stream": "3 entries, 1 pending for bob",
		"3hash": "3: 1200 elements", "3zset": "3: 600 elements", "3set": "3: 600 elements",
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%v\nwant\n%v", got, want)
	}
}

func FuzzReader(f *testing.F) {
	f.Add([]byte("REDIS0006\xfe\x00\xfd\x05\x00\x00\x00\x09\x01h\x0d\x02\x01f\x03\x00bar\x01g\x00\x00\xff\xff"))
	f.Add([]byte(
		"REDIS0011\xf7\x04\x02\x01\x05\x01x\x00\x07\x01m\x04\x03abcd\x04abcdefgh\x00\xfa\x01a\xc0\x07\xfb\x01\x00"))
	f.Add([]byte("VALKEY080\x16\x01h\x01\x01a\x01b\x88\x13\x00\x00\x00\x00\x00\x00\xf5\x01x"))
	for form := 1; form <= 3; form++ {
		parts := streamParts(form)
		f.Add([]byte("REDIS0011" + parts[:1] + "\x01k" + parts[1:]))
	}
	f.Add([]byte("REDIS0004\x00\x01k\xc3\x05\x41\x09\x00a\xe0\xff\x00\xff"))
	f.Add([]byte(recentFile))
	f.Fuzz(func(t *testing.T, file []byte) {
		r := NewReader(bytes.NewReader(file))
		r.partBytes = 2
		for range 1 << 16 { // a few bytes can stand for a bitmap of 512 MB
			rec, err := r.Next()
			if err != nil {
				return
			}
			if rec.Library == nil {
				if _, err := Decode(rec.Payload, 1<<16); err == ErrChecksum {
					t.Fatalf("a payload whose sum is wrong: %q", rec.Payload)
				}
			}
		}
	})
}

// A redis-server that does not know the encodings of Redis 7 refuses a snapshot by its version.
func TestSnapshotNamesItsVersion(t *testing.T) {
	var b bytes.Buffer
	if err := NewSnapshot(&b, time.Unix(0, 0)).End(); err != nil || !strings.HasPrefix(b.String(), "REDIS0010") {
		t.Errorf("%.9q, %v", b.String(), err)
	}
}

func TestEmptyCollectionsAreSkipped(t *testing.T) {
	const emptyZiplist = "\x0b" + "\x0b\x00\x00\x00\x0a\x00\x00\x00\x00\x00\xff"
	for _, empty := range []string{
		"\x01\x01e\x00", "\x02\x01e\x00", "\x04\x01e\x00", "\x05\x01e\x00", "\x0a\x01e" + emptyZiplist,
		"\x0e\x01e\x00", "\x0e\x01e\x01" + emptyZiplist, "\xfc\x01\x02\x03\x04\x05\x06\x00\x00\x02\x01e\x00",
	} {
		records, _, err := read(NewReader(bytes.NewReader(closed("REDIS0009" + empty + "\x00\x01k\x00"))))
		if want := []Record{{Key: []byte("k")}}; err != nil || !reflect.DeepEqual(records, want) {
			t.Errorf("%q: %+v, %v", empty, records, err)
		}
	}
}
