package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/RoaringBitmap/roaring/v2"
	"pgregory.net/rapid"
)

// recentValues are what Redis 8.12.2 wrote for DUMP, without the footers.
var recentValues = map[string]struct{ payload, want string }{
	"packed": {"\x1d\x00\x0d\x0d\x00\x00\x00\x02\x00\x81a\x02\x81b\x02\xff" +
		"\x0e\x0e\x00\x00\x00\x03\x00\x00\x01\x81x\x02\x02\x01\xff", `3 ["a" "x" "b" "2"]`},
	"strings": {"\x1f\x00\x0d\x0d\x00\x00\x00\x02\x00\x81a\x02\x81b\x02\xff\x01x\xc1\xceV", `3 ["a" "x" "b" "22222"]`},
	"names":   {"\x1d\x01\x01\x0blonger-name\x0b\x0b\x00\x00\x00\x02\x00\x01\x01\x01\x01\xff", `3 ["longer-name" "1"]`},
	"bits":    {"!" + someBits, `0 ["@\x02\x00\x00"]`},
	"runs":    {"!" + runOfBits, `0 ["\xff\xff"]`},
	"zeros":   {"!" + noBits, `0 ["\x00\x00"]`},
	"blessed": {"\x00\x01v", `0 ["v"]`},
	"lasting": {"\x22" + lastingSet, `2 ["a" "b"]`},

	"expiring": {"\x22" + smallExpiringSet, expiringSetName},
	"table":    {"#" + largeExpiringSet, expiringSetName},
}

const (
	someBits = "\x04\xc3\x19 \x01\x01\x00\xe0\x01\x00\x04:0\x00\x00\x01`\x0e\x02\x01\x00\x10 \x07\x03\x01\x00" +
		"\x0e\x00"
	runOfBits  = "\x02\xc3\x13\x1b\x01\x01\x00\xe0\x01\x00\x07;0\x00\x00\x01\x00\x00\x0f@\x04 \x05"
	noBits     = "\x02\x08\x00\x00\x00\x00\x00\x00\x00\x00"
	lastingSet = "\x00\x00\x00\x00\x00\x00\x00\x00" +
		"\x11\x11\x00\x00\x00\x04\x00\x81a\x02\x00\x01\x81b\x02\x00\x01\xff"
	farDeadline      = "\x00@\x94R\xa3\x03\x00\x00"
	smallExpiringSet = farDeadline + "\x14\x14\x00\x00\x00\x02\x00\x81a\x02\xf4" + farDeadline + "\x09\xff"
	largeExpiringSet = farDeadline + "\x01\x01\x01a"

	// recentFile is what it saved for the same keys, without the auxiliary fields.
	recentFile = "REDIS0017\xf2\x00\x02\x01a\x01b\xf2\x01\x01\x0blonger-name\xfe\x00\xfb\x0a\x00" +
		"\x1e\x06packed\x0e\x0e\x00\x00\x00\x03\x00\x00\x01\x81x\x02\x02\x01\xff\x22\x07lasting" + lastingSet +
		"#\x05table" + largeExpiringSet + "\x1e\x05names\x0b\x0b\x00\x00\x00\x02\x00\x01\x01\x01\x01\xff" +
		" \x07strings\x00\x01x\xc1\xceV!\x04runs" + runOfBits + "\x22\x08expiring" + smallExpiringSet +
		"!\x05zeros" + noBits + "\xf1\x00\x07blessed\x01v!\x04bits" + someBits

	// pathHash is from Valkey 9.2.2.
	pathHash = "\x01\x02/a\x01\x01f\x01v"
)

func described(v *Value, err error) string {
	if unsupported, ok := errors.AsType[*TypeError](err); ok {
		return unsupported.Type
	}
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %q", v.Kind, v.Elements)
}

func TestPayloadsOfRecentServers(t *testing.T) {
	for key, c := range recentValues {
		if got := described(Decode(withFooter(c.payload, newestVersion), 1<<20)); got != c.want {
			t.Errorf("%s: %s, want %s", key, got, c.want)
		}
		for n := range len(c.payload) {
			if v, err := Decode(withFooter(c.payload[:n], newestVersion), 1<<20); err == nil {
				t.Errorf("%s: its first %d bytes are %v", key, n, v)
			}
		}
	}
	if got := described(Decode(withFooter("\x17"+pathHash, 81), 1<<20)); got != pathHashName {
		t.Errorf("a path hash: %s", got)
	}
	if _, err := Decode(withFooter("!"+someBits, newestVersion), 3); !errors.Is(err, ErrBudget) {
		t.Errorf("a bitmap above the budget: %v", err)
	}
	if _, err := Decode(withFooter("!\x40\x64"+someBits[1:], newestVersion), 100); err != nil {
		t.Errorf("a bitmap as long as the budget: %v", err)
	}
}

// describedFile describes the values of a file by key, and checks that nodes of earlier releases could read them.
func describedFile(t *testing.T, file string, partBytes uint64) map[string]string {
	t.Helper()
	for r := NewReader(bytes.NewReader(closed(file))); ; {
		record, err := r.Next()
		if err != nil {
			break
		}
		if record.Payload[0] > typeStream5 {
			t.Errorf("%s has a payload of type %d", record.Key, record.Payload[0])
		}
	}
	r := NewReader(bytes.NewReader(closed(file)))
	r.partBytes = partBytes
	records, values, err := read(r)
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for i, record := range records {
		got[string(record.Key)] = described(values[i], nil)
	}
	for _, k := range r.SkippedKeys {
		got[string(k.Key)] = k.Type
	}
	return got
}

func TestFilesOfRecentServers(t *testing.T) {
	want := map[string]string{}
	for key, c := range recentValues {
		want[key] = c.want
	}
	for _, size := range []uint64{partBytes, 1} {
		if got := describedFile(t, recentFile, size); !maps.Equal(got, want) {
			t.Errorf("in parts of %d bytes: %q, want %q", size, got, want)
		}
	}
	for file, want := range map[string]string{
		"VALKEY081\x17\x01p" + pathHash:                    pathHashName,
		"REDIS0017!\x01p\x80\x20\x00\x00\x01" + noBits[1:]: longBitmapName,
	} {
		got := describedFile(t, file+"\x00\x01k\x01v", partBytes)
		if !maps.Equal(got, map[string]string{"p": want, "k": `0 ["v"]`}) {
			t.Errorf("%q: %q", file, got)
		}
	}
	const emptyListpack = "\x07\x07\x00\x00\x00\x00\x00\xff"
	if got := describedFile(t, "REDIS0017\x22\x01k"+farDeadline+emptyListpack, partBytes); len(got) > 0 {
		t.Errorf("a set without members: %q", got)
	}
	for name, file := range map[string]string{
		"a hash without a template": "REDIS0017\x1e\x01k" + emptyListpack,
		"an unknown template":       "REDIS0017 \x01k\x05\x01x",
		"a template without fields": "REDIS0017\xf2\x00\x00 \x01k\x00",
		"too few values": "REDIS0017\xf2\x01\x02\x01a\x01b" +
			"\x1e\x01k\x0b\x0b\x00\x00\x00\x02\x00\x01\x01\x01\x01\xff",
		"a bit beyond the length": "REDIS0017!\x01k\x01" + someBits[1:],
		"a command of Valkey":     "VALKEY081\xf2*1\r\n$4\r\nPING\r\n",
	} {
		if all, _, err := read(NewReader(bytes.NewReader(closed(file)))); !errors.Is(err, ErrFormat) {
			t.Errorf("%s: %v, %v", name, all, err)
		}
	}
}

// A bitmap is read as the string that has the same bits, whatever the size of the parts.
func TestBitmapsBecomeStrings(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := make([]byte, rapid.IntRange(1, 30_000).Draw(t, "length"))
		offsets := roaring.New()
		for range rapid.IntRange(1, 6).Draw(t, "ranges") {
			start := rapid.IntRange(0, 8*len(want)-1).Draw(t, "start")
			end, step := rapid.IntRange(start+1, 8*len(want)).Draw(t, "end"), rapid.IntRange(1, 30).Draw(t, "step")
			for bit := start; bit < end; bit += step {
				offsets.AddInt(bit)
				want[bit/8] |= 0x80 >> (bit % 8)
			}
		}
		offsets.RunOptimize()
		portable, err := offsets.ToBytes()
		if err != nil {
			t.Fatal(err)
		}
		portable = slices.Concat(binary.LittleEndian.AppendUint64(nil, 1), make([]byte, 4), portable)
		value := string(appendString(appendLength(nil, len(want)), portable))

		v, err := Decode(withFooter("!"+value, newestVersion), 1<<20)
		if err != nil || !bytes.Equal(v.Elements[0], want) {
			t.Fatalf("the payload differs: %v", err)
		}
		r := NewReader(bytes.NewReader(closed("REDIS0017!\x01k" + value)))
		r.partBytes = rapid.Uint64Range(50, 5000).Draw(t, "part")
		_, values, err := read(r)
		if err != nil || !bytes.Equal(slices.Concat(values[0].Elements...), want) {
			t.Fatalf("the file differs: %v", err)
		}
	})
}

func FuzzBitmap(f *testing.F) {
	for _, seed := range []string{someBits, runOfBits} {
		d := decoder{b: []byte(seed[1:]), budget: 100}
		f.Add(d.string())
	}
	f.Fuzz(func(t *testing.T, portable []byte) {
		const length = 1 << 15
		offsets, err := parseBitmap(portable, length)
		if err != nil {
			return
		}
		text := bitmapBytes(offsets, 0, length)
		for bit := range roaring.Values(offsets) {
			if text[bit/8]&(0x80>>(bit%8)) == 0 {
				t.Fatalf("bit %d is not set", bit)
			}
		}
	})
}
