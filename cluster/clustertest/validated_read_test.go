package clustertest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/pipeline"
)

// spreadKeys returns a function that replaces A, B and C in commands with keys that nodes 0, 1 and 2 coordinate.
func (c *clients) spreadKeys() func(string) string {
	var pairs []string
	for first, name := range "ABC" {
		nodes := make([]int, len(c.Nodes))
		for i := range nodes {
			nodes[i] = (first + i) % len(nodes)
		}
		pairs = append(pairs, string(name), c.keyOn(nodes...))
	}
	return strings.NewReplacer(pairs...).Replace
}

func TestReadOnlyTransactionsTakeOneRoundTrip(t *testing.T) {
	const oneWay = time.Millisecond
	for _, row := range []struct {
		write, read, want string
		rounds            time.Duration
	}{
		{"mset A 1 B 2", "mget A B C", "1 2 (nil)", 1},
		{"mset A 1 B 2", "mget A B;mget B A;exists A C", "1 2 2 1 (integer) 1", 1},
		{"set A 1;hset B f 2", "multi;get A;hget B f;exec", "OK QUEUED QUEUED 1 2", 1},
		{"sadd A x y;sadd B y", "sinter A B", "y", 1},
		{"mset A 1 B 2", "eval_ro return(redis.call('mget',unpack(KEYS))) 2 A B", "1 2", 1},
		{"rpush A x;set wx 7", "sort_ro A by nosort get w*", "7", 2},
		{"setrange B 3000000 x;set A 1", "multi;get A;bitcount B;exec", "OK QUEUED QUEUED 1 (integer) 4", 1},
	} {
		withCoordinators(t, 3, func(t *testing.T, c *clients) {
			named := c.spreadKeys()
			c.slowLinks(oneWay)
			c.pipeline(0, commandsOf(named(row.write)))
			c.pipeline(0, commandsOf(named(row.read))) // distributes the script
			time.Sleep(time.Second)                    // of fake time, for the third replica
			for node := range c.Nodes {
				began := time.Now()
				got := strings.Join(c.pipeline(node, commandsOf(named(row.read))), " ")
				if rounds := time.Since(began) / (2 * oneWay); got != row.want || rounds != row.rounds {
					t.Errorf("%s at node %d: %q in %d rounds, want %q in %d",
						row.read, node, got, rounds, row.want, row.rounds)
				}
			}
		})
	}
}

// A node first copies the keys of which it is no replica. Large ones stay with their coordinators.
func TestValidatedReadsOfOtherNodesKeys(t *testing.T) {
	withCoordinators(t, 5, func(t *testing.T, c *clients) {
		named := c.spreadKeys()
		c.slowLinks(time.Millisecond)
		for _, row := range []struct {
			write, want string
			rounds      time.Duration
		}{
			{"ping", "0", 2}, {"mset A 1 B 2", "2", 2}, {"del A", "1", 2}, {"pexpire B 1", "0", 2},
			{"set A " + strings.Repeat("x", 30_000), "1", 2}, {"set B " + strings.Repeat("x", 40_000), "2", 3},
		} {
			c.pipeline(0, commandsOf(named(row.write)))
			time.Sleep(3 * time.Second) // the keys count as not recently written
			began := time.Now()
			c.wantWords(t, 4, named("exists A B C"), "(integer) "+row.want)
			if rounds := time.Since(began) / (2 * time.Millisecond); rounds != row.rounds {
				t.Errorf("after %.20s: %d rounds, want %d", row.write, rounds, row.rounds)
			}
		}
	})
}

func TestValidatedReadsAmongFaults(t *testing.T) {
	for name, fault := range map[string]func(c *clients, key string){
		"this node lacks a key":     func(c *clients, key string) { c.forget(0, key) },
		"its coordinator lacks it":  func(c *clients, key string) { c.forget(1, key) },
		"its coordinator is dead":   func(c *clients, _ string) { c.Crash(1) },
		"its coordinator is paused": func(c *clients, _ string) { c.Stall(1, time.Second) },
		"its coordinator is cut off": func(c *clients, _ string) {
			c.Net.Partition(memnet.Reset, []string{c.Nodes[0].Host}, []string{c.Nodes[1].Host})
		},
	} {
		onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
			named := c.spreadKeys()
			c.wantWords(t, 0, named("mset A 1 B 2 C 3"), "OK")
			time.Sleep(5 * time.Second) // the nodes are past their startup
			fault(c, named("B"))
			began := time.Now()
			c.wantWords(t, 0, named("mget A B C"), "1", "2", "3")
			if took := time.Since(began); took > 150*time.Millisecond {
				t.Errorf("%s: MGET takes %s of the fake clock", name, took)
			}
			time.Sleep(time.Second) // of fake time, to end the pause
		})
	}
}

// The only peer that is asked about the node's own keys knows nothing of their locks.
func TestValidatedReadWaitsForALocalLock(t *testing.T) {
	withCoordinators(t, 3, func(t *testing.T, c *clients) {
		named := c.spreadKeys()
		c.delayFrom(2, 50*time.Millisecond)
		var writer sync.WaitGroup
		writer.Go(func() { c.wantWords(t, 2, named("mset A 1 C 1"), "OK") })
		time.Sleep(60 * time.Millisecond) // of fake time, until the lock is granted
		c.wantWords(t, 0, named("mget A B"), "1", "(nil)")
		writer.Wait()
	})
}

// B and then C are written while their confirmations are in flight, and only the write of C reaches the reader's store.
func TestValidatedReadIsRepeatedAfterALocalChange(t *testing.T) {
	withCoordinators(t, 3, func(t *testing.T, c *clients) {
		named := c.spreadKeys()
		c.Net.SetDelay(c.Nodes[1].Host, c.Nodes[0].Host, 50*hop)
		read := c.begin(0, named("mget B C"))
		time.Sleep(10 * hop) // the write of B arrives that much later than its confirmation
		c.wantWords(t, 1, named("set B 1"), "OK")
		c.wantWords(t, 2, named("set C 1"), "OK")
		wantPending(t, read)
		if first, second := c.holds(0, named("B")), c.holds(0, named("C")); first != "-" || second != "1" {
			t.Fatalf("the reader's store has %s and %s", first, second)
		}
		if got := <-read; got != "1 1" {
			t.Errorf("MGET: %s", got)
		}
	})
}

// A coordinator may lack the writes of a transaction that has just released its locks, and the other primaries may
// have been asked before those arrived.
func TestValidatedReadIsRepeatedAfterAnUnlock(t *testing.T) {
	withCoordinators(t, 5, func(t *testing.T, c *clients) {
		const round = 50 * time.Millisecond
		named, began := c.spreadKeys(), time.Now()
		c.delayFrom(4, round)
		var reader sync.WaitGroup
		reader.Go(func() { c.wantWords(t, 4, named("mget A B"), "(nil)", "(nil)") })
		time.Sleep(round * 5 / 4) // of fake time, until the keys have been copied
		c.wantWords(t, 1, named("mset {A}other 1 {B}other 1"), "OK")
		reader.Wait()
		if rounds := time.Since(began) / round; rounds != 3 {
			t.Errorf("%d rounds, want 3", rounds)
		}
	})
}

func TestLongestReplyOfMGETIsPerSlot(t *testing.T) {
	withCoordinators(t, 3, func(t *testing.T, c *clients) {
		for _, handler := range c.handlers.Range {
			handler.(*pipeline.Handler).LongestReply = 1000
		}
		value := strings.Repeat("x", 600)
		c.wantWords(t, 0, "mset a "+value+" b "+value+";mget a b", "OK", value, value)
	})
}

// A script's keys are tracked only once it runs, so they must not change between their validation and the run.
func TestScriptOfATrackingClientTakesLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCaching(t, 3, DefaultConfig().Settings.Quorum)
		defer c.Close()
		time.Sleep(5 * time.Second) // the nodes are past their startup
		const script = "eval_ro return(redis.call('get',KEYS[2])) 2 a b"
		for line, want := range map[string]uint64{"mget a b": 0, script: 1, "multi;" + script + ";exec": 1} {
			before := c.Nodes[0].Stats().Ordered.Commands
			got := c.pipeline(0, commandsOf("client tracking on;"+line))
			if locked := c.Nodes[0].Stats().Ordered.Commands - before; locked != want {
				t.Errorf("%s: %q after %d transactions with locks, want %d", line, got, locked, want)
			}
		}
	})
}

// One writer raises A, B and C, together or in turn. A read must return one of its states, and none before that of an
// earlier read or an acknowledged write.
func TestValidatedReadsAreLinearizable(t *testing.T) {
	for _, steps := range [][]string{
		{"set A #", "set B #", "set C #"},
		{"incr A", "incr B", "incr C"},
		{"incr A", "mset B # C #"},
		{"mset A # B # C #"},
		{"multi;incr A;incr B;incr C;exec"},
		{"set A #", "multi;incr B;incr C;exec"},
		{"eval redis.call('incr','A')redis.call('incr','B')redis.call('incr','C') 1 A"},
		{"quorum serial;multi;incr A;incr B;incr C;exec"},
	} {
		for _, nodes := range []int{3, 5} {
			withCoordinators(t, nodes, func(t *testing.T, c *clients) {
				h := &risingKeys{t: t, c: c, named: c.spreadKeys(), steps: steps, states: [][3]int{{}}}
				h.run()
			})
		}
	}
}

// risingKeys is the history of that test.
type risingKeys struct {
	t     *testing.T
	c     *clients
	named func(string) string
	steps []string

	mu     sync.Mutex // guards the fields below
	states [][3]int   // after each write that has begun
	seen   int        // the latest of them that a client knows of
}

func (h *risingKeys) run() {
	end := time.Now().Add(3 * time.Second)
	if testkit.Soak {
		end = end.Add(10 * time.Second)
	}
	var running sync.WaitGroup
	for i, step := range append(slices.Repeat([]func(*rand.Rand){h.read}, 4), h.write, h.varyLink) {
		rng := rand.New(rand.NewPCG(uint64(i), 0))
		running.Go(func() {
			for time.Now().Before(end) && !h.t.Failed() {
				step(rng)
				time.Sleep(time.Duration(rng.IntN(4000)) * time.Microsecond) // of fake time
			}
		})
	}
	running.Wait()
	if h.seen < 20 {
		h.t.Errorf("%q: only %d writes", h.steps, h.seen)
	}
}

func (h *risingKeys) varyLink(rng *rand.Rand) {
	nodes := h.c.Nodes
	ends := rng.Perm(len(nodes))
	delay := []time.Duration{50, 50, 50, 1000, 8000}[rng.IntN(5)] * time.Microsecond
	h.c.Net.SetDelay(nodes[ends[0]].Host, nodes[ends[1]].Host, delay)
}

func (h *risingKeys) write(rng *rand.Rand) {
	h.mu.Lock()
	n := len(h.states) - 1
	state, step, value := h.states[n], h.steps[n%len(h.steps)], n/len(h.steps)+1
	for i, key := range "ABC" {
		if strings.ContainsRune(step, key) {
			state[i] = value
		}
	}
	h.states = append(h.states, state)
	h.mu.Unlock()
	got := h.c.pipeline(rng.IntN(len(h.c.Nodes)), commandsOf(h.named(strings.ReplaceAll(step, "#", itoa(value)))))
	if strings.Contains(fmt.Sprint(got), "error") {
		h.t.Errorf("%s: %q", step, got)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.seen = n + 1
}

// read reads one, two or all keys.
func (h *risingKeys) read(rng *rand.Rand) {
	keys, line, node := rng.Perm(3)[rng.IntN(3):], "mget", rng.IntN(len(h.c.Nodes))
	for _, key := range keys {
		line += " " + "ABC"[key:key+1]
	}
	h.mu.Lock()
	before := h.seen
	h.mu.Unlock()
	got := h.c.do(node, strings.Fields(h.named(line)))
	h.mu.Lock()
	defer h.mu.Unlock()
	later := slices.IndexFunc(h.states[before:], func(state [3]int) bool {
		return slices.EqualFunc(keys, got, func(key int, value string) bool {
			return value == strconv.Itoa(state[key]) || (value == "(nil)" && state[key] == 0)
		})
	})
	if later < 0 {
		h.t.Errorf("%q: %s at node %d returns %q, which is none of %v", h.steps, line, node, got, h.states[before:])
	}
	h.seen = max(h.seen, before+later)
}
