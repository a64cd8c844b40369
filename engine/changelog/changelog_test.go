package changelog

import (
	"reflect"
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

func FuzzDecode(f *testing.F) {
	r := Record{Kind: Write, Time: 7, Changes: []Change{
		{Key: object.Key{DB: 3, Name: "k"}, Before: 1, After: Version{2, 7}, Effect: []byte("x"), Partial: true},
		{Key: object.Key{Name: "l"}, Effect: []byte{}, Large: true},
		{Effect: []byte{}, Source: &Source{Key: object.Key{DB: 5, Name: "from"}, Digest: 9}},
	}}
	if got, _, err := Decode(r.Encode()); err != nil || !reflect.DeepEqual(got, r) {
		f.Fatalf("%+v became %+v, %v", r, got, err)
	}
	f.Add(r.Encode())
	f.Add(r.Encode()[:30])
	f.Fuzz(func(t *testing.T, b []byte) {
		r, _, err := Decode(b)
		if err != nil {
			return
		}
		if again, rest, err := Decode(r.Encode()); err != nil || len(rest) > 0 || !reflect.DeepEqual(again, r) {
			t.Fatalf("%+v became %+v, %v", r, again, err)
		}
	})
}

// A reader is told when records that it has not read are gone, whatever took them.
func TestReaderLosesItsPosition(t *testing.T) {
	for name, lose := range map[string]func(*Log){
		"overflow": func(l *Log) { l.Append(make([]byte, maxBytes)) },
		"trim":     func(l *Log) { l.Trim(l.End()) },
		"break":    (*Log).Break,
		"restart":  func(l *Log) { l.Stop(); l.Start(nil) },
	} {
		var l Log
		l.Append([]byte("while off"))
		l.Start(nil)
		l.Append([]byte("a"), []byte("b"))
		if records, ok := l.Read(0, 0); !ok || len(records) != 1 || string(records[0]) != "a" {
			t.Fatalf("%q, %v", records, ok)
		}
		lose(&l)
		if _, ok := l.Read(1, 100); ok {
			t.Errorf("%s went unnoticed", name)
		}
	}
}
