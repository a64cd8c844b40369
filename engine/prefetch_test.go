package engine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/runs"
)

// Popping a whole list returns all values in order with few disk reads. Read-ahead is bounded in bytes.
func TestPopsReadAhead(t *testing.T) {
	for _, c := range []struct {
		side                     kind.Side
		elements, size, mostRead int
	}{
		{kind.Left, 5000, 10, 15},
		{kind.Right, 5000, 10, 15},
		{kind.Left, 600, 10_000, 35},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			s, key := open(t, testOptions(t, disktest.New())), object.Key{Name: "queue"}
			defer closeStore(t, s)
			value := func(n int) []byte { return fmt.Appendf(nil, "%0*d", c.size, n) }
			do(t, s, key, func(access *Access) {
				for n := range c.elements {
					kind.Push(access.Edit(key), !c.side, value(n))
				}
			})
			held, reads := &s.shards.Batch(key.Slot()).Runs, 0
			walk := held.Walk
			held.Walk = func(bounds row.Bounds, w disk.Walk, visit func(*object.Cell) bool) {
				reads++
				walk(bounds, w, visit)
			}
			for n := range c.elements {
				var got [][]byte
				do(t, s, key, func(access *Access) { got = kind.Pop(access.Edit(key), c.side, 1) })
				if len(got) != 1 || string(got[0]) != string(value(n)) {
					t.Fatalf("pop %d gives %.20q", n, got)
				}
				if bytes := held.Each(func(causal.Time, *runs.Run) {}); bytes > 300<<10 {
					t.Fatalf("after pop %d the runs take %d bytes", n, bytes)
				}
			}
			if reads > c.mostRead {
				t.Errorf("the store was read %d times, want %d at most", reads, c.mostRead)
			}
		})
	}
}

// membership is a txn function that declares its member.
type membership struct {
	key    object.Key
	member string
	is     bool
}

func (m *membership) Keys(yield func(object.Key) bool) { yield(m.key) }

func (m *membership) Element() (object.Key, []byte, bool) { return m.key, []byte(m.member), true }

func (m *membership) Run(access *Access) {
	o := access.Object(m.key)
	m.is = o != nil && o.Kind() == object.Set && kind.HasMember(o, []byte(m.member))
}

// Reads that declare their members get correct results, whatever their keys hold.
func TestPrefetchedMembers(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	long := strings.Repeat("x", 1000)
	sets := map[string]int{"{k}small": 1, "{k}large": 2000}
	for name, size := range sets {
		key := object.Key{Name: name}
		do(t, s, key, func(access *Access) {
			kind.AddMember(access.Edit(key), []byte(long))
			for n := range size {
				kind.AddMember(access.Edit(key), fmt.Append(nil, n))
			}
		})
	}
	text := object.Key{Name: "{k}text"}
	do(t, s, text, func(access *Access) { access.Edit(text).Put(object.ValueCell, make([]byte, 2<<20)) })

	var tasks []*Task
	for _, name := range []string{"{k}large", "{k}small", "{k}text", "{k}none", "{k}large"} {
		for _, member := range []string{"0", "", long, "1999", long + "y", "2000"} {
			tasks = append(tasks,
				&Task{Slot: text.Slot(), Func: &membership{key: object.Key{Name: name}, member: member}})
		}
	}
	done := make(chan struct{})
	if !s.Read(tasks, func() { close(done) }) {
		<-done
	}
	for _, task := range tasks {
		m := task.Func.(*membership)
		size := sets[m.key.Name]
		want := size > 0 && (m.member == "0" || m.member == long) || size == 2000 && m.member == "1999"
		if m.is != want || task.Err != nil {
			t.Errorf("%s has %.10q: %v, error %v; want %v", m.key.Name, m.member, m.is, task.Err, want)
		}
	}
}
