package wire

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"reflect"
	"strings"
	"testing"
)

// fields has a valid encoding for each way to read.
var fields = []struct {
	name, encoded string
	read          func(*Reader) any
	want          any
}{
	{"Byte", "\x07", func(r *Reader) any { return r.Byte() }, byte(7)},
	{"Bool", "\x01", func(r *Reader) any { return r.Bool() }, true},
	{"Uint16", "\x01\x02", func(r *Reader) any { return r.Uint16() }, uint16(0x0102)},
	{"Uint32", "\x01\x02\x03\x04", func(r *Reader) any { return r.Uint32() }, uint32(0x01020304)},
	{"Uint64", "\x01\x00\x00\x00\x00\x00\x00\x02", func(r *Reader) any { return r.Uint64() }, uint64(1<<56 | 2)},
	{"Uint64LE", "\x01\x00\x00\x00\x00\x00\x00\x02", func(r *Reader) any { return r.Uint64LE() }, uint64(2<<56 | 1)},
	{"Uvarint", "\xac\x02", func(r *Reader) any { return r.Uvarint() }, uint64(300)},
	{"UvarintMax", "\xac\x02", func(r *Reader) any { return r.UvarintMax(300) }, uint64(300)},
	{"Varint", "\x81\x01", func(r *Reader) any { return r.Varint() }, int64(-65)},
	{"Take", "abc", func(r *Reader) any { return r.Take(3) }, []byte("abc")},
	{"Bytes", "\x02ab", func(r *Reader) any { return r.Bytes() }, []byte("ab")},
	{"Text", "\x02ab", func(r *Reader) any { return r.Text() }, "ab"},
	{"Key", "\x03\x02ab", func(r *Reader) any { return r.Key() }, Key{3, "ab"}},
}

func TestCountIsBoundedByWhatFollows(t *testing.T) {
	for encoded, want := range map[string]int{
		"\x02abcd": 2, "\x02abc": 0, "\x80\x80\x80\x80\x80\x80\x80\x80\x80\x01ab": 0, "": 0,
	} {
		r := NewReader([]byte(encoded))
		if got := r.Count(2); got != want || r.Failed() != (want == 0) {
			t.Errorf("%q: got %d, failed %v", encoded, got, r.Failed())
		}
	}
}

func TestFields(t *testing.T) {
	for _, f := range fields {
		t.Run(f.name, func(t *testing.T) {
			r := NewReader([]byte(f.encoded + "!"))
			if got := f.read(&r); !reflect.DeepEqual(got, f.want) {
				t.Errorf("read %v, want %v", got, f.want)
			}
			if r.Failed() || r.Err(io.EOF) != io.EOF || string(r.Peek()) != "!" {
				t.Errorf("with a trailing byte: %+v", r)
			}
			if string(r.Rest()) != "!" || r.Err(io.EOF) != nil {
				t.Errorf("after Rest: %+v", r)
			}
			for n := range len(f.encoded) {
				r := NewReader([]byte(f.encoded[:n]))
				f.read(&r)
				if !r.Failed() || r.Done() || r.Len() != 0 {
					t.Errorf("truncated to %d bytes: %+v", n, r)
				}
			}
			r = NewReader([]byte(f.encoded))
			r.Fail()
			if got := f.read(&r); !reflect.ValueOf(got).IsZero() || r.Done() {
				t.Errorf("read %v after Fail", got)
			}
		})
	}
}

func TestInvalidFields(t *testing.T) {
	overflow := strings.Repeat("\xff", 10) + "\x01"
	for name, c := range map[string]struct {
		encoded string
		read    func(*Reader)
	}{
		"bool of 2":        {"\x02", func(r *Reader) { r.Bool() }},
		"above the limit":  {"\x05", func(r *Reader) { r.UvarintMax(4) }},
		"uvarint overflow": {overflow, func(r *Reader) { r.Uvarint() }},
		"varint overflow":  {overflow, func(r *Reader) { r.Varint() }},
		"largest length":   {overflow[1:], func(r *Reader) { r.Bytes() }},
	} {
		r := NewReader([]byte(c.encoded + "more"))
		c.read(&r)
		if !r.Failed() || r.Len() != 0 {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestReadingDoesNotAllocate(t *testing.T) {
	message := []byte("\x01\xac\x02\x02ab12345678")
	allocs := testing.AllocsPerRun(10, func() {
		r := NewReader(message)
		if !r.Bool() || r.Uvarint() != 300 || len(r.Bytes()) != 2 || r.Uint64() == 0 || !r.Done() {
			t.Error("misread")
		}
	})
	if allocs != 0 {
		t.Errorf("%v allocations", allocs)
	}
}

// FuzzReader round-trips the input as fields, then reads it as a message in an order that the input chooses.
func FuzzReader(f *testing.F) {
	for i, field := range fields {
		f.Add([]byte(field.encoded), []byte{byte(i), byte(i)}, uint64(i)<<(5*i))
	}
	f.Fuzz(func(t *testing.T, data, order []byte, n uint64) {
		key, flag := Key{byte(n), string(order)}, n&1 == 1
		r := NewReader(binary.AppendUvarint(AppendBool(AppendKey(AppendBytes(nil, data), key), flag), n))
		got := r.Bytes()
		if !bytes.Equal(got, data) || cap(got) != len(got) {
			t.Fatalf("read %q with capacity %d, want %q", got, cap(got), data)
		}
		if r.Key() != key || r.Bool() != flag || r.Uvarint() != n || !r.Done() {
			t.Fatal("the fields do not round-trip")
		}
		r = NewReader(data)
		for _, i := range order {
			before := r
			fields[int(i)%len(fields)].read(&r)
			advanced := !before.Failed() && r.Len() < before.Len() && bytes.HasSuffix(data, r.Peek())
			if r.Failed() && r.Len() != 0 || !r.Failed() && !advanced {
				t.Fatalf("from %+v to %+v", before, r)
			}
		}
	})
}

func FuzzLongUvarint(f *testing.F) {
	for shift := range 65 {
		for _, after := range []string{"", "\x00", "\xff\xff\xff\xff\xff\xff\xff\xff", "\x7f\x80\x7f\x80\x7f\x80\x7f"} {
			f.Add(append(binary.AppendUvarint(nil, 0xd3a59c6bf1e2874d>>shift), after...))
			f.Add(append(binary.AppendUvarint(nil, math.MaxUint64>>shift), after...))
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		value, size := LongUvarint(b)
		if want, wantSize := binary.Uvarint(b); value != want || size != wantSize {
			t.Errorf("%x: %d in %d bytes, want %d in %d", b, value, size, want, wantSize)
		}
	})
}
