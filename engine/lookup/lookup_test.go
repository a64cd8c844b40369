package lookup

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/presence"
	"github.com/kindredkv/kindred/engine/row"
)

// world is a disk with the two parts of a store that has no applier: the test writes and takes what is offered.
type world struct {
	t     *testing.T
	disk  *disk.Disk
	cache *cache.Cache
	parts []*Part
	*Keys
}

func open(t *testing.T) *world {
	t.Helper()
	d := disktest.Open(t, disktest.New(), time.Now)
	var err error
	w := &world{t: t, disk: d, parts: []*Part{{}, {}}}
	if w.cache, err = cache.New(1 << 20); err != nil {
		t.Fatal(err)
	}
	for _, p := range w.parts {
		p.Wake = func() {}
		p.Ranks.Control = func(f func()) bool { f(); return true }
	}
	w.Keys = New(d, w.cache, &presence.Keys{}, w.parts)
	t.Cleanup(func() {
		w.cache.Close()
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	return w
}

func (w *world) write(rows map[string][]byte) {
	w.t.Helper()
	b := w.disk.NewBatch()
	var err error
	for name, value := range rows {
		err = errors.Join(err, b.Set([]byte(name), value))
	}
	if err = errors.Join(err, w.disk.ApplyLazily(b), b.Close()); err != nil {
		w.t.Fatal(err)
	}
}

// take has the applier of a key take what was offered.
func (w *world) take(key object.Key) {
	w.part(key.Slot()).Offers.Take(w.cache.NewWriter(),
		func(offered, cached cache.Record) bool { return !IsShort(offered) && IsShort(cached) })
}

func written(payload []byte) *object.Object {
	e := object.NewEdit(nil, causal.Dot{Actor: causal.Actor{Node: 1, Birth: 1}, Time: 1})
	e.Put(object.ValueCell, payload)
	return e.Result()
}

// A key comes from the disk the first time, and from the cache once the applier has taken what was found.
func TestWhatIsFoundIsCached(t *testing.T) {
	w := open(t)
	for i := range 4 { // in both parts
		key := object.Key{Name: fmt.Sprint("k", i)}
		w.write(map[string][]byte{
			string(row.AppendKey(nil, key)): row.Append(nil, w.disk.Epoch(), written([]byte("v"))),
		})
		for _, cached := range []bool{false, true} {
			if (w.cache.Get(key) != nil) != cached {
				t.Errorf("%s is cached: %t", key.Name, !cached)
			}
			o, err := w.Get(key)
			if err != nil || o == nil || string(o.Cell(object.ValueCell).Newest().Value()) != "v" {
				t.Fatalf("%s is %v, %v", key.Name, o, err)
			}
			w.take(key)
		}
	}
	if o, err := w.Get(object.Key{Name: "nothing"}); o != nil || err != nil {
		t.Errorf("a key that is not there is %v, %v", o, err)
	}
	if d, err := w.Digest(object.Key{Name: "k1"}); d != written(nil).Context.Digest() || err != nil {
		t.Errorf("the digest is %x, %v", d, err)
	}
}

// A long row is put together for those who want the whole, and not for those who look at the context.
func TestLongRows(t *testing.T) {
	w := open(t)
	key, payload := object.Key{Name: "long"}, bytes.Repeat([]byte("x"), 5000)
	o := written(payload)
	p := row.Pieces{Generation: 7, Digest: o.Context.Digest()}
	whole := row.Append(nil, w.disk.Epoch(), o)
	p.Size = len(whole)
	g := row.Generation{Slot: key.Slot(), At: 7}
	w.write(map[string][]byte{
		string(row.AppendKey(nil, key)): row.Append(p.AppendHead(nil), w.disk.Epoch(), row.Cut(o, 100)),
		string(g.AppendPiece(nil, 0)):   whole[:3000],
		string(g.AppendPiece(nil, 1)):   whole[3000:],
	})
	short, err := w.LoadShort(key)
	if err != nil || !IsShort(short) || short.Digest() != p.Digest {
		t.Errorf("the short record is whole, or %v", err)
	}
	if got, err := w.Get(key); err != nil || !bytes.Equal(got.Cell(object.ValueCell).Newest().Value(), payload) {
		t.Errorf("the payload is not whole, %v", err)
	}
}

// reader has patience for some rows.
type reader struct {
	rows int
	err  error
}

func (r *reader) Fail(err error)  { r.err = err }
func (r *reader) Step() bool      { r.rows--; return r.rows >= 0 }
func (r *reader) MayWalk() bool   { return true }
func (r *reader) MayRepeat() bool { return false }
func (r *reader) Ended() bool     { return r.err != nil }

// Cells in rows are those of the generation that the key has at the look. A moment goes on showing those of its time.
func TestCellsInRows(t *testing.T) {
	w := open(t)
	key := object.Key{Name: "hash"}
	versions := []causal.Version{
		{Dot: causal.Dot{Actor: causal.Actor{Node: 1, Birth: 1}, Time: 1}, Payload: []byte("v")},
	}
	put := func(at causal.Time, fields int) {
		kept := &object.Outline{Generation: at}
		rows := map[string][]byte{}
		for i := range fields {
			c := object.Cell{Name: object.CellName(fmt.Sprintf("%c%d", object.Hash, i)), Versions: versions}
			kept.Replace(&object.Cell{Name: c.Name}, &c)
			rows[string(row.Generation{Slot: key.Slot(), At: at}.AppendCell(nil, c.Name))] = object.AppendVersions(nil,
				versions)
		}
		o := &object.Object{Context: causal.Context{}.With(versions[0].Dot), Outline: kept}
		rows[string(row.AppendKey(nil, key))] = row.Append(nil, w.disk.Epoch(), o)
		w.write(rows)
	}
	count := func(o *object.Object) (n int) {
		for range o.From("") {
			n++
		}
		return n
	}
	put(5, 9)
	r, err := w.Load(key)
	if err != nil {
		t.Fatal(err)
	}
	o, err := w.Decode(r)
	if err != nil {
		t.Fatal(err)
	}
	few := &reader{rows: 4}
	if n := count(w.Attach(key, o, r, few)); n != 4 || few.err != nil {
		t.Errorf("who has patience for 4 rows sees %d, %v", n, few.err)
	}
	many := &reader{rows: 100}
	m, err := w.Moment(key, many)
	if err != nil {
		t.Fatal(err)
	}
	w.Attach(key, o, r, many)
	if put(6, 2); count(o) != 2 || count(m.Object) != 9 {
		t.Errorf("%d cells after the key got 2 others, and %d as of before", count(o), count(m.Object))
	}
	if err := errors.Join(m.Close(), many.err); err != nil {
		t.Error(err)
	}
	if _, err := w.Whole(key, 1); !errors.Is(err, ErrTooLarge) {
		t.Errorf("an object that is too large: %v", err)
	}
	if whole, err := w.Whole(key, 1000); err != nil || len(whole.Cells) != 2 {
		t.Errorf("the whole has %v, %v", whole, err)
	}
}
