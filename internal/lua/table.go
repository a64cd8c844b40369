package lua

import (
	"math"
	"math/bits"
	"sync/atomic"
	"unsafe"

	"github.com/kindredkv/kindred/internal/mem"
)

// Table is a Lua table. Keys 1 to n are in the array part, and all others in a hash part that chains through its own
// nodes. Sizes, positions and hashes match Lua 5.1, because scripts can observe them: in the order of pairs, in # of a
// table with holes, and in the JSON of an object.
type Table struct {
	arr   []Value
	nodes []node // a power of two, or none
	free  int    // no node from here on is free
	meta  *Table
	// A locked table is read-only for scripts. A kept table outlives a run, and changes to it go to the undo log.
	locked, kept bool
	// noIndex and noNewIndex cache that a metatable has no such metamethod. A failed lookup sets them and a write
	// clears them.
	noIndex, noNewIndex bool
	mark                uint32 // id of the last scan that visited the table
	id                  uint32 // hashed instead of the address
}

type node struct {
	key, val Value
	hash     uint32
	next     int32 // the next node of the chain, relative to this; 0 is the end
}

const (
	maxArrayBits = 26
	valueBytes   = int(unsafe.Sizeof(Value{}))
	nodeBytes    = int(unsafe.Sizeof(node{}))
	tableBytes   = int(unsafe.Sizeof(Table{}))
)

var identities atomic.Uint32

// identity returns the hash of a value that is compared by address.
func identity(id *uint32) uint32 {
	if *id == 0 {
		*id = identities.Add(1)
	}
	return *id
}

// stringHash is the string hash of Redis's Lua.
func stringHash(s string) uint32 {
	h := uint32(len(s))
	for i := len(s) - 1; i >= 0; i-- {
		h ^= h<<5 + h>>2 + uint32(s[i])
	}
	return h
}

func numberHash(f float64) uint32 {
	if f == 0 {
		return 0
	}
	b := math.Float64bits(f)
	return uint32(b) + uint32(b>>32)
}

func hashOf(key Value) uint32 {
	switch key.Kind() {
	case KindNumber:
		return numberHash(key.float())
	case KindString:
		return stringHash(key.str())
	case KindBool:
		return uint32(key.n - bitsFalse)
	case KindTable:
		return identity(&key.table().id)
	case KindFunction:
		return identity(&key.function().id)
	}
	return uint32(uintptr(key.p) >> 4)
}

// mainPosition returns the index of the node that a key hashes to.
func (t *Table) mainPosition(key Value, hash uint32) int {
	n := uint32(len(t.nodes))
	if key.isString() || key.Kind() == KindBool {
		return int(hash & (n - 1))
	}
	return int(hash % (n - 1 | 1))
}

// Get returns the value of a key, without metamethods.
func (t *Table) Get(key Value) Value {
	switch {
	case key.isNumber():
		return t.getNumber(key.float())
	case key.isString():
		return t.getString(key, stringHash(key.str()))
	case key.p == nil && key.n == 0:
		return Nil
	}
	if n := t.find(key, hashOf(key)); n != nil {
		return n.val
	}
	return Nil
}

// GetString returns the value of a string, without metamethods.
func (t *Table) GetString(key string) Value { return t.getString(String(key), stringHash(key)) }

// GetInt returns the value of an integer, without metamethods.
func (t *Table) GetInt(i int) Value {
	if uint(i-1) < uint(len(t.arr)) {
		return t.arr[i-1]
	}
	return t.getNumber(float64(i))
}

func (t *Table) getNumber(f float64) Value {
	if i := int(f); uint(i-1) < uint(len(t.arr)) && float64(i) == f {
		return t.arr[i-1]
	}
	if len(t.nodes) == 0 {
		return Nil
	}
	hash := numberHash(f)
	for i := int(hash % (uint32(len(t.nodes)) - 1 | 1)); ; {
		n := &t.nodes[i]
		if n.key.isNumber() && n.key.float() == f {
			return n.val
		}
		if n.next == 0 {
			return Nil
		}
		i += int(n.next)
	}
}

func (t *Table) getString(key Value, hash uint32) Value {
	if len(t.nodes) == 0 {
		return Nil
	}
	for i := int(hash & uint32(len(t.nodes)-1)); ; {
		n := &t.nodes[i]
		if n.hash == hash && n.key.n == key.n && (n.key.p == key.p || n.key.equal(key)) {
			return n.val
		}
		if n.next == 0 {
			return Nil
		}
		i += int(n.next)
	}
}

// find returns the node of a key that is not in the array.
func (t *Table) find(key Value, hash uint32) *node {
	if len(t.nodes) == 0 {
		return nil
	}
	for i := t.mainPosition(key, hash); ; {
		n := &t.nodes[i]
		if n.hash == hash && n.key.equal(key) {
			return n
		}
		if n.next == 0 {
			return nil
		}
		i += int(n.next)
	}
}

// slot returns a pointer to a key's value, or nil.
func (t *Table) slot(key Value, hash uint32) *Value {
	if key.isNumber() {
		f := key.float()
		if i := int(f); uint(i-1) < uint(len(t.arr)) && float64(i) == f {
			return &t.arr[i-1]
		}
	}
	if n := t.find(key, hash); n != nil {
		return &n.val
	}
	return nil
}

// Set sets the value of a key, which is neither nil nor NaN, without metamethods and whether the table is locked or
// not.
func (t *Table) Set(s *State, key, val Value) { t.set(s, key, hashOf(key), val) }

// SetString sets the value of a string, as Set does.
func (t *Table) SetString(s *State, key string, val Value) { t.Set(s, String(key), val) }

func (t *Table) set(s *State, key Value, hash uint32, val Value) {
	if t.kept && len(s.undo) >= (len(t.arr)+len(t.nodes))/slotsPerUndo {
		s.saveTable(t)
	}
	t.noIndex, t.noNewIndex = false, false
	if at := t.slot(key, hash); at != nil {
		saveEntry(s, t, at, val)
		*at = val
		return
	}
	t.insert(s, key, hash, val) // even nil: the table then grows as in Lua, which # can observe
}

// SetInt sets the value of an integer, as Set does.
func (t *Table) SetInt(s *State, i int, val Value) {
	if uint(i-1) < uint(len(t.arr)) && !t.kept {
		t.arr[i-1] = val
		return
	}
	t.Set(s, Int(i), val)
}

// insert adds a new key. If its main position is occupied by a node that hashes elsewhere, that node moves to a free
// one.
func (t *Table) insert(s *State, key Value, hash uint32, val Value) {
	if len(t.nodes) == 0 {
		t.rehash(s, key)
		t.set(s, key, hash, val)
		return
	}
	at := t.mainPosition(key, hash)
	saveEntry(s, t, &t.nodes[at], key)
	if home := &t.nodes[at]; !home.val.IsNil() {
		free := t.freeNode()
		if free < 0 {
			t.rehash(s, key)
			t.set(s, key, hash, val)
			return
		}
		saveEntry(s, t, &t.nodes[free], Nil)
		other := t.mainPosition(home.key, home.hash)
		if other != at {
			for other+int(t.nodes[other].next) != at {
				other += int(t.nodes[other].next)
			}
			saveEntry(s, t, &t.nodes[other], Nil)
			t.nodes[other].next = int32(free - other)
			t.nodes[free] = *home
			if home.next != 0 {
				t.nodes[free].next = int32(at + int(home.next) - free)
			}
			home.next = 0
		} else {
			next := int32(0)
			if home.next != 0 {
				next = int32(at + int(home.next) - free)
			}
			t.nodes[free].next, home.next = next, int32(free-at)
			at = free
		}
	}
	n := &t.nodes[at]
	saveEntry(s, t, &n.val, val)
	n.key, n.val, n.hash = key, val, hash
}

func (t *Table) freeNode() int {
	for t.free > 0 {
		t.free--
		if t.nodes[t.free].key.IsNil() {
			return t.free
		}
	}
	return -1
}

// rehash resizes the table for a new key. The array part gets the largest power-of-two size that would be more than
// half full.
func (t *Table) rehash(s *State, key Value) {
	var counts [maxArrayBits + 1]int // of keys in (2^(i-1), 2^i]
	total := 0
	for i, v := range t.arr {
		s.pace()
		if !v.IsNil() {
			counts[bits.Len(uint(i))]++
			total++
		}
	}
	integers := total
	for i := range t.nodes {
		s.pace()
		if n := &t.nodes[i]; !n.val.IsNil() {
			integers += countInteger(n.key, &counts)
			total++
		}
	}
	integers += countInteger(key, &counts)
	total++
	size, within, seen := 0, 0, 0
	for i, power := 0, 1; i <= maxArrayBits && power/2 < integers; i, power = i+1, power*2 {
		seen += counts[i]
		if seen > power/2 {
			size, within = power, seen
		}
	}
	t.resize(s, size, total-within)
}

func countInteger(key Value, counts *[maxArrayBits + 1]int) int {
	if !key.isNumber() {
		return 0
	}
	f := key.float()
	i := int(f)
	if float64(i) != f || i < 1 || i > 1<<maxArrayBits {
		return 0
	}
	counts[bits.Len(uint(i-1))]++
	return 1
}

// resize resizes the array part to array values, and the hash part to hold keys keys.
func (t *Table) resize(s *State, array, keys int) {
	s.saveTable(t)
	old, rest := t.nodes, []Value(nil)
	slots := 0
	if keys > 0 {
		slots = 1 << bits.Len(uint(keys-1))
	}
	s.Reserve(max(0, array-len(t.arr))*valueBytes + slots*nodeBytes)
	if array != len(t.arr) {
		resized, kept := make([]Value, array), min(array, len(t.arr))
		mem.CopyValues(resized, t.arr[:kept])
		t.arr, rest = resized, t.arr[kept:]
	}
	t.nodes, t.free = nil, slots
	if slots > 0 {
		t.nodes = make([]node, slots)
	}
	for i, v := range rest {
		if !v.IsNil() {
			t.Set(s, Int(array+i+1), v)
		}
	}
	for i := len(old) - 1; i >= 0; i-- {
		s.pace()
		if n := &old[i]; !n.val.IsNil() {
			t.set(s, n.key, n.hash, n.val)
		}
	}
}

// Len is #t without metamethods: an n such that t[n] is not nil and t[n+1] is.
func (t *Table) Len() int {
	n := len(t.arr)
	if n > 0 && t.arr[n-1].IsNil() {
		low := 0
		for n-low > 1 {
			if m := (low + n) / 2; t.arr[m-1].IsNil() {
				n = m
			} else {
				low = m
			}
		}
		return low
	}
	if len(t.nodes) == 0 {
		return n
	}
	low, high := n, n+1
	for !t.GetInt(high).IsNil() {
		low, high = high, high*2
	}
	for high-low > 1 {
		if m := (low + high) / 2; t.GetInt(m).IsNil() {
			high = m
		} else {
			low = m
		}
	}
	return low
}

// Next returns the key and value that follow key in the order of pairs; a nil key marks the start and the end. It
// reports whether key was found.
func (t *Table) Next(key Value) (Value, Value, bool) {
	i, ok := t.position(key)
	if !ok {
		return Nil, Nil, false
	}
	k, v, _ := t.from(i)
	return k, v, true
}

// position returns the iteration position after key, in the order of pairs.
func (t *Table) position(key Value) (int, bool) {
	if key.IsNil() {
		return 0, true
	}
	if key.isNumber() {
		f := key.float()
		if i := int(f); uint(i-1) < uint(len(t.arr)) && float64(i) == f {
			return i, true
		}
	}
	n := t.find(key, hashOf(key))
	if n == nil {
		return 0, false
	}
	offset := uintptr(unsafe.Pointer(n)) - uintptr(unsafe.Pointer(&t.nodes[0]))
	return len(t.arr) + int(offset/unsafe.Sizeof(node{})) + 1, true
}

// follows reports whether i is the iteration position after key, which is not nil.
func (t *Table) follows(i int, key Value) bool {
	if i <= len(t.arr) {
		return key == Int(i)
	}
	i -= len(t.arr) + 1
	return i < len(t.nodes) && t.nodes[i].key == key
}

// from returns the first key and value at or after iteration position i, and the position after them.
func (t *Table) from(i int) (Value, Value, int) {
	for ; i < len(t.arr); i++ {
		if v := t.arr[i]; !v.IsNil() {
			return Int(i + 1), v, i + 1
		}
	}
	for i -= len(t.arr); i < len(t.nodes); i++ {
		if n := &t.nodes[i]; !n.val.IsNil() {
			return n.key, n.val, len(t.arr) + i + 1
		}
	}
	return Nil, Nil, 0
}

// All yields the keys and values in the order of pairs. The table must not be modified meanwhile.
func (t *Table) All(yield func(key, val Value) bool) {
	for k, v, i := t.from(0); !k.IsNil(); k, v, i = t.from(i) {
		if !yield(k, v) {
			return
		}
	}
}
