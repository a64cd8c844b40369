package cache

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// version makes a record whose digest says how often the key was written. Records of one key differ in length, so that
// some of its writes go through ristretto and some do not.
func version(key object.Key, n int) Record {
	return NewRecord(key, causal.Digest(n), make([]byte, n%3*64))
}

// roomyAndCrowded runs a test on an empty cache that keeps its own account, and on one that asks ristretto.
func roomyAndCrowded(t *testing.T, test func(*testing.T, *Cache)) {
	for name, crowded := range map[string]bool{"roomy": false, "crowded": true} {
		t.Run(name, func(t *testing.T) {
			c, err := New(64 << 20)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			c.crowded.Store(crowded)
			test(t, c)
		})
	}
}

func TestRewriteOfABufferedKeyIsNeverStale(t *testing.T) {
	roomyAndCrowded(t, func(t *testing.T, c *Cache) {
		w := c.NewWriter()
		const keys = 20000
		// Far more insertions than ristretto buffers, each followed at once by a second version of the same key.
		for n := 1; n <= 2; n++ {
			for i := range keys {
				key := object.Key{Name: fmt.Sprint(i)}
				w.Put(version(key, n))
				if i%1000 == 0 {
					w.Put(version(key, n))
				}
			}
		}
		c.Wait()
		hits := 0
		for i := range keys {
			if r := c.Get(object.Key{Name: fmt.Sprint(i)}); r != nil {
				hits++
				if got := r.Digest(); got != 2 {
					t.Fatalf("key %d: the cache shows version %d after version 2 was put", i, got)
				}
			}
		}
		if hits == 0 {
			t.Fatal("nothing was cached")
		}
	})
}

func TestKeysWithOneHashAreNeverStale(t *testing.T) {
	roomyAndCrowded(t, func(t *testing.T, c *Cache) {
		const hash = 7
		keys := []object.Key{{Name: "one"}, {Name: "other"}}
		newest := make([]int, len(keys))
		find := func(key object.Key) Record { return c.index.find(hash).of(key) }
		for n := 1; n <= 1000; n++ {
			i := rand.IntN(len(keys))
			switch rand.IntN(10) {
			case 0:
				c.drop(hash)
			case 1:
				c.put(hash, version(keys[i], n), emptiedCost)
			default:
				c.put(hash, version(keys[i], n), 0)
			}
			newest[i] = n
			switch rand.IntN(20) {
			case 0:
				c.policy.Del(hash) // as when others need the room
			case 1:
				c.Wait()
			}
			for i, key := range keys {
				if r := find(key); r != nil && int(r.Digest()) != newest[i] {
					t.Fatalf("the cache has version %d of %s, version %d was put", r.Digest(), key.Name, newest[i])
				}
			}
		}
	})
}

func TestReadersNeverGoBack(t *testing.T) {
	c, err := New(1 << 20) // so small that entries are evicted and inserted again all the time
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	const keys, rounds = 5000, 40
	var wg sync.WaitGroup
	stop := make(chan struct{})
	for range 2 {
		wg.Go(func() {
			newest := make([]causal.Digest, keys)
			for i := 0; ; i = (i + 1) % keys {
				select {
				case <-stop:
					return
				default:
				}
				r := c.Get(object.Key{Name: fmt.Sprint(i)})
				if r == nil {
					continue
				}
				got := r.Digest()
				if got < newest[i] {
					t.Errorf("key %d went from version %d back to %d", i, newest[i], got)
					return
				}
				newest[i] = got
			}
		})
	}
	w := c.NewWriter()
	for n := 1; n <= rounds; n++ {
		for i := range keys {
			key := object.Key{Name: fmt.Sprint(i)}
			w.Put(version(key, n))
		}
		c.Wait()
	}
	close(stop)
	wg.Wait()
}

// TestDrop: a key that the store has forgotten takes no room, and is gone at once.
func TestDrop(t *testing.T) {
	roomyAndCrowded(t, func(t *testing.T, c *Cache) {
		w, key := c.NewWriter(), object.Key{Name: "key"}
		for n := range 100 {
			w.Put(version(key, n))
			if n%2 == 0 {
				c.Wait()
			}
			if c.Get(key) == nil {
				t.Fatalf("round %d: the key is not cached", n)
			}
			if w.Drop(key); c.Get(key) != nil {
				t.Fatalf("round %d: the key is found after Drop", n)
			}
			c.Wait()
			if found := c.Get(key); found != nil || c.Bytes() != 0 {
				t.Fatalf("round %d: %d bytes are held, and the record is %v", n, c.Bytes(), found)
			}
		}
	})
}

// An emptied key goes on being known, and what counts as held is never less than what is.
func TestEmpty(t *testing.T) {
	roomyAndCrowded(t, func(t *testing.T, c *Cache) {
		w, key := c.NewWriter(), object.Key{Name: "key"}
		w.Empty(NewRecord(key, 0, nil))
		for n := range 100 {
			w.Put(NewRecord(key, 1, make([]byte, []int{50, 900, 5000}[n%3])))
			c.Wait()
			w.Empty(NewRecord(key, 0, nil))
			if n%2 == 0 {
				c.Wait()
			}
			r := c.Get(key)
			if r == nil || len(r.Row()) > 0 {
				t.Fatalf("round %d: the record is %v", n, r)
			}
			if c.Wait(); c.Bytes() < costOf(r) || c.Bytes() > emptiedCost {
				t.Fatalf("round %d: %d bytes count as held", n, c.Bytes())
			}
		}
	})
}

func TestKeysOfTwoDatabasesAreTwoEntries(t *testing.T) {
	c, err := New(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	w := c.NewWriter()
	for db := range uint8(2) {
		key := object.Key{DB: db, Name: "k"}
		w.Put(version(key, int(db)+1))
	}
	c.Wait()
	for db := range uint8(2) {
		if got := c.Get(object.Key{DB: db, Name: "k"}).Digest(); got != causal.Digest(db)+1 {
			t.Fatalf("database %d shows version %d", db, got)
		}
	}
}

func TestRecord(t *testing.T) {
	for _, key := range []object.Key{{}, {DB: 3, Name: "k"}, {Name: "a name that is longer than most"}} {
		for _, row := range []string{"", "a row"} {
			r := NewRecord(key, 7, []byte(row))
			if r = recordAt(&r[0]); !r.Of(key) || r.Digest() != 7 || string(r.Row()) != row {
				t.Errorf("%+v and %q came back as %q", key, row, r)
			}
			for _, other := range []object.Key{{DB: 1, Name: key.Name}, {DB: key.DB, Name: key.Name + row + "x"}} {
				if r.Of(other) {
					t.Errorf("the record of %+v passes for that of %+v", key, other)
				}
			}
		}
	}
}

// held is what look-ups of numbered keys find, in bytes.
func held(c *Cache, keys int) (sum int64) {
	for i := range keys {
		if r := c.Get(object.Key{Name: fmt.Sprint(i)}); r != nil {
			sum += int64(len(r))
		}
	}
	return sum
}

// Keys that are there already and are written again with more stay within the bound, and so do those that are used a
// lot when it becomes smaller.
func TestBound(t *testing.T) {
	const bound, keys = 16 << 20, 1000
	c, err := New(bound)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	w := c.NewWriter()
	for _, size := range []int{100, 50_000, 70_000} {
		for i := range keys {
			key := object.Key{Name: fmt.Sprint(i)}
			w.Put(NewRecord(key, 1, make([]byte, size)))
		}
		c.Wait()
		got := held(c, keys)
		if got > bound || c.Bytes() > bound {
			t.Errorf("%d keys of %d bytes: %d are held and %d counted, %d may be", keys, size, got, c.Bytes(), bound)
		}
		if got < min(keys*int64(size), bound/2) {
			t.Errorf("%d keys of %d bytes: only %d are held", keys, size, got)
		}
	}
	for range 100 {
		held(c, keys)
	}
	c.Resize(bound / 4)
	for range 100 {
		if c.Shrink() {
			break
		}
	}
	if got := held(c, keys); got > bound/4 || got == 0 {
		t.Errorf("%d bytes are held, %d may be", got, bound/4)
	}
}

// A cache that becomes crowded while writers are at work shows no old record, counts all that it holds, and can evict
// what came first.
func TestBecomingCrowded(t *testing.T) {
	const bound, writers, keys = 4 << 20, 3, 60_000
	c, err := New(bound)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for round := range uint64(2) {
		newest := make([]int, keys)
		var wg sync.WaitGroup
		for first := range writers {
			wg.Go(func() {
				w, rng := c.NewWriter(), rand.New(rand.NewPCG(round, uint64(first)))
				for n := 1; n <= keys/2; n++ {
					i := rng.IntN(keys/writers)*writers + first
					key := object.Key{Name: fmt.Sprint(i)}
					if r := c.Get(key); r != nil && int(r.Digest()) != newest[i] {
						t.Errorf("key %d has version %d, want %d", i, r.Digest(), newest[i])
					}
					if newest[i] = n; n%10 == 0 {
						w.Drop(key)
					} else {
						w.Put(version(key, n))
					}
				}
			})
		}
		wg.Wait()
		c.Wait()
		var cost int64
		for i := range keys {
			if r := c.Get(object.Key{Name: fmt.Sprint(i)}); r != nil {
				cost += costOf(r) + listedOverhead
			}
		}
		if cost == 0 || cost > c.Bytes() || c.Bytes() > bound || c.unlisted.Load() != 0 {
			t.Errorf("records cost %d, %d are counted, %d of them unlisted; the bound is %d",
				cost, c.Bytes(), c.unlisted.Load(), bound)
		}
		if c.Clear(); c.Bytes() != 0 || held(c, keys) != 0 {
			t.Errorf("%d bytes are counted after Clear", c.Bytes())
		}
	}
}

// While there is room every key stays, and a smaller bound holds for these, too.
func TestRoomyCacheKeepsAllAndShrinks(t *testing.T) {
	const keys, smaller = 100_000, 2 << 20
	c, err := New(64 << 20)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	w, sought := c.NewWriter(), make([]Sought, keys+1)
	for i := range keys {
		sought[i].Key.Name = fmt.Sprint(i)
		w.Put(version(sought[i].Key, i))
	}
	c.GetAll(sought)
	for i, s := range sought {
		if (s.Record != nil) != (i < keys) || i < keys && int(s.Record.Digest()) != i {
			t.Fatalf("key %d has the record %q", i, s.Record)
		}
	}
	c.Resize(smaller)
	if done, got := c.Shrink(), held(c, keys); !done || got == 0 || got > smaller || c.Bytes() > smaller {
		t.Errorf("%d bytes are held and %d counted, %d may be; done: %t", got, c.Bytes(), smaller, done)
	}
}
