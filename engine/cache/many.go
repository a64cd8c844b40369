package cache

import (
	"runtime"
	"slices"

	"github.com/kindredkv/kindred/engine/object"
)

// Sought is a key that is looked up together with others.
type Sought struct {
	Key    object.Key
	Record Record // nil when the key is not cached
}

// soughtAtOnce is more than the processor can wait for at once, and so few that it still has the first when it comes
// back to it.
const soughtAtOnce = 32

// GetAll is Get for many keys. Among a million keys a look-up is a chain of waits for memory: the place, the head of
// the record, its rest. Each loop here takes one step for all keys and decides nothing by it, so the waits overlap.
func (c *Cache) GetAll(all []Sought) {
	var hashes [soughtAtOnce]Hash
	var refs [soughtAtOnce]Ref
	var read byte
	for part := range slices.Chunk(all, soughtAtOnce) {
		for i := range part {
			hashes[i] = HashOf(part[i].Key)
		}
		for i := range part {
			read += byte(c.index.peek(hashes[i]))
		}
		for i := range part {
			refs[i] = c.find(hashes[i])
		}
		for i := range part {
			if first := refs[i].first; first != nil {
				read += *first
			}
		}
		for i := range part {
			if r := refs[i].Record(); r != nil {
				read += r[len(r)/2] ^ r[len(r)-1]
			}
		}
		for i := range part {
			part[i].Record = refs[i].of(part[i].Key)
		}
	}
	runtime.KeepAlive(read) // or the compiler leaves the reads out
}
