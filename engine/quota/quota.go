// Package quota keeps account of the bytes that a store in memory holds, against a bound. It refuses nothing: its
// readers do something about it.
package quota

import (
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
)

// Account is what a store holds, and how much more it may. All methods may be called from any goroutine.
type Account struct {
	mu      sync.Mutex // guards bound
	bound   int64
	left    atomic.Int64 // bound less what is held
	pressed chan struct{}
}

// boundless stands for no bound.
const boundless = 1 << 62

// New returns the account of an empty store without a bound.
func New() *Account {
	a := &Account{bound: boundless, pressed: make(chan struct{}, 1)}
	a.left.Store(boundless)
	return a
}

// rowOverhead is about what a row takes beside its key and object, in tables and their indexes.
const rowOverhead = 32

// Footprint is what a key counts for. Everything that it leaves behind does, a tombstone too.
func Footprint(key object.Key, o *object.Object) int64 {
	if o == nil || len(o.Context) == 0 {
		return 0
	}
	return int64(rowOverhead + len(key.Name) + o.Size())
}

// Bound changes the bytes that the store may hold, 0 for no bound.
func (a *Account) Bound(bytes int64) {
	if bytes <= 0 {
		bytes = boundless
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.left.Add(bytes - a.bound)
	a.bound = bytes
	a.press()
}

// Left is the bytes that the store may still take, negative when it holds too much. It costs an atomic load.
func (a *Account) Left() int64 { return a.left.Load() }

// Held is the bytes that the store holds.
func (a *Account) Held() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.bound - a.left.Load()
}

// Pressed is told when the store holds too much.
func (a *Account) Pressed() <-chan struct{} { return a.pressed }

// Grow takes into account what was added, or, when negative, removed.
func (a *Account) Grow(bytes int64) {
	a.left.Add(-bytes)
	a.press()
}

// Empty takes into account that nothing is left. Nobody may call Grow meanwhile.
func (a *Account) Empty() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.left.Store(a.bound)
}

func (a *Account) press() {
	if a.left.Load() >= 0 {
		return
	}
	select {
	case a.pressed <- struct{}{}:
	default:
	}
}

// Content is about what an object holds for clients. Its context and its deadline, which removals write too, are not
// counted.
func Content(o *object.Object) int64 {
	if o == nil {
		return 0
	}
	size := int64(o.Cut)
	for i := range o.Cells {
		if o.Cells[i].Name != object.ExpiryCell {
			size += int64(o.Cells[i].Size())
		}
	}
	if o.Outline == nil {
		return size
	}
	size += o.Outline.Bytes
	for i := range o.Outline.Changed {
		c := &o.Outline.Changed[i]
		if len(c.Versions) > 0 {
			size += int64(c.Size())
		}
		if before := o.Outline.Stored(c.Name); len(before) > 0 {
			size -= int64((&object.Cell{Name: c.Name, Versions: before}).Size())
		}
	}
	return size
}
