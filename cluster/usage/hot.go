package usage

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kindredkv/kindred/engine/object"
)

// Hot finds the keys that are used most. It looks at one command of many, and counts the keys of those in a table of
// fixed size by the algorithm Space-Saving of Metwally, Agrawal and El Abbadi: a key without a place takes that of the
// least used, and inherits its count as a possible error. So a key that makes up more than 1/places of all uses is
// always found. Its methods may be called from any goroutine.
type Hot struct {
	mu        sync.Mutex // guards all
	now, last window
}

const (
	// Sample is of how many commands one is looked at.
	Sample = 64
	// places is how many keys a window has, and longestHot how long their names may be; keys with longer ones are not
	// counted.
	places     = 256
	longestHot = 1 << 10
	// hotWindow is for how long uses are counted together. What is told is of the latest two windows.
	hotWindow = 10 * time.Second
)

// window is the uses of a while. Times are Unix milliseconds.
type window struct {
	began int64
	uses  int64 // of all keys
	keys  []Uses
	at    map[object.Key]int // the places of keys in it
}

// Uses is how often a key was used, as far as it was looked at.
type Uses struct {
	Key object.Key
	// Reads and Writes are certain; Missed is by how many both may be short together.
	Reads, Writes, Missed int64
}

func (u *Uses) sum() int64 { return u.Reads + u.Writes + u.Missed }

// Sampled reports whether the next command is to be looked at.
func (*Hot) Sampled() bool { return rand.Uint32()%Sample == 0 }

// Note notes a use of a key.
func (h *Hot) Note(key object.Key, write bool, now int64) {
	if len(key.Name) > longestHot {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.turn(now)
	w := &h.now
	w.uses++
	i, ok := w.at[key]
	if !ok {
		key.Name = strings.Clone(key.Name) // the command's memory is not kept
		i = w.place(key)
		w.at[key] = i
	}
	if write {
		w.keys[i].Writes++
	} else {
		w.keys[i].Reads++
	}
}

// place gives a key a place: a new one, or that of the least used key.
func (w *window) place(key object.Key) int {
	if len(w.keys) < places {
		w.keys = append(w.keys, Uses{Key: key})
		return len(w.keys) - 1
	}
	least, sum := 0, w.keys[0].sum()
	for i := range w.keys {
		if s := w.keys[i].sum(); s < sum {
			least, sum = i, s
		}
	}
	delete(w.at, w.keys[least].Key)
	w.keys[least] = Uses{Key: key, Missed: sum}
	return least
}

// turn begins a new window when it is time.
func (h *Hot) turn(now int64) {
	switch age := now - h.now.began; {
	case age >= 0 && age < hotWindow.Milliseconds():
		return
	case age >= 0 && age < 2*hotWindow.Milliseconds():
		h.last = h.now
	default:
		h.last = window{began: now}
	}
	h.now = window{began: now, at: map[object.Key]int{}}
}

// Top returns the most used keys of the latest while, the first most of all, and how many uses of all keys were looked
// at in that time.
func (h *Hot) Top(most int, now int64) (top []Uses, uses int64, over time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.turn(now)
	sums := map[object.Key]Uses{}
	for _, w := range []*window{&h.last, &h.now} {
		uses += w.uses
		for _, u := range w.keys {
			s := sums[u.Key]
			sums[u.Key] = Uses{u.Key, s.Reads + u.Reads, s.Writes + u.Writes, s.Missed + u.Missed}
		}
	}
	for _, u := range sums {
		top = append(top, u)
	}
	slices.SortFunc(top, func(a, b Uses) int {
		return cmp.Or(cmp.Compare(b.Reads+b.Writes, a.Reads+a.Writes), strings.Compare(a.Key.Name, b.Key.Name),
			cmp.Compare(a.Key.DB, b.Key.DB))
	})
	return top[:min(most, len(top))], uses, time.Duration(now-h.last.began) * time.Millisecond
}
