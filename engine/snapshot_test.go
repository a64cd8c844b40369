package engine

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// A snapshot scan does not see concurrent writes, and its long values and large collections are complete.
func TestScanSnapshot(t *testing.T) {
	roomyAndTight(t, 4<<10, testScanSnapshot)
}

func testScanSnapshot(t *testing.T, options optionsFunc) {
	s := open(t, options(t, disktest.New()))
	defer closeStore(t, s)
	long := strings.Repeat("long", 1<<20)
	want := map[string]string{"long": long}
	put(t, s, "long", long)
	for i := range 50 {
		name := fmt.Sprint("k", i)
		put(t, s, name, "before")
		want[name] = "before"
	}
	hash := object.Key{Name: "hash"}
	const fields = 5000
	writeFields(t, s, hash, fields)

	got, n := map[string]string{}, 0
	if err := s.ScanSnapshot(func(key object.Key, o *object.Object) error {
		if len(got) == 0 && n == 0 {
			put(t, s, "long", "after")
			for i := range 100 {
				put(t, s, fmt.Sprint("k", i), "after")
			}
			writeFields(t, s, hash, 2*fields)
		}
		if key == hash {
			for range kind.All(o, object.Hash) {
				n++
			}
			return nil
		}
		got[key.Name] = string(o.Cell(cell).Newest().Value())
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if n != fields {
		t.Errorf("the hash has %d fields, want %d", n, fields)
	}
	if len(got) != len(want) {
		t.Errorf("there are %d keys, want %d", len(got), len(want))
	}
	for name, value := range want {
		if got[name] != value {
			t.Errorf("%s is %.20q, want %.20q", name, got[name], value)
		}
	}
	enough := errors.New("enough")
	if err := s.ScanSnapshot(func(object.Key, *object.Object) error { return enough }); !errors.Is(err, enough) {
		t.Errorf("the error of a visit is lost: %v", err)
	}
}

// A full snapshot shows a key as it was, also after checkpoints and a clear.
func TestFullSnapshotView(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	put(t, s, "{k}early", "before")
	f, err := s.FullSnapshot()
	must(t, err)
	defer func() { must(t, f.Close()) }()
	must(t, s.db.Checkpoint())
	must(t, s.Clear())
	must(t, s.db.Checkpoint())
	for name, want := range map[string]string{"{k}early": "before", "{k}late": "", "other slot": ""} {
		put(t, s, name, "after")
		got := "not shown"
		must(t, f.View(object.Key{Name: name}, false, func(o *object.Object) error {
			got = string(kind.Value(o))
			return nil
		}))
		if got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}
