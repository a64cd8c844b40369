package clustertest

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/internal/testkit"
)

// sequentialCommands have replies that depend only on earlier commands. A capital letter stands for one of a few keys
// of a type, K for any key, and # for a number that grows. A <part> is repeated, with @ counting.
var sequentialCommands = strings.Split(strings.ReplaceAll(`set S #|set S # ex 99999|incr S|append S 2|getdel S|del K|
set S # nx|persist K|expire K 99999|expire K 0|setrange S 1 7|mset S # S #|msetnx S # S #|del K K|unlink K|
rename S S|rename L L|copy H H replace|copy Z Z|move S 1|select 1;move S 0|bitop or S S S|
rpush L # 2|lpop L|lmove L L left right|ltrim L 1 -1|lset L 0 #|brpop L L 0.001|blmove L L left left 0.001|
hset H f # g #|hincrby H f 1|hdel H f|hexpire H 99999 fields 1 g|hpersist H fields 1 g|
sadd M # 1|srem M 1|smove M M 1|sunionstore M M M|zadd Z # m 1 #|zincrby Z 1 m|zpopmin Z|zunionstore Z 1 Z|
xadd X maxlen 3 1-# a b|xgroup create X g 0 mkstream|xreadgroup group g c count 1 streams X >|
xreadgroup group g c block 1 streams X >|xautoclaim X g d 0 0|pfadd P #|pfmerge P P|sort L store L|
eval return(redis.call('incr',KEYS[1])) 1 S|eval return(redis.call('lpush',ARGV[1],#)) 0 L|
multi;incr S;rpush L #;get S;exec|watch S;multi;set S #;exec|
get S|mget S S L|exists K K|type K|strlen S|lrange L 0 -1|sort_ro L get s*|hgetall H|smembers M|sinter M M|
zrange Z 0 -1 withscores|xread streams X 0|xread block 1 streams X 0|xpending X g|pfcount P P|touch K K|
eval_ro return(redis.call('get',ARGV[1])) 0 S|keys *|scan 0 count 999 type list|scan 0 match K|
multi;set S #;keys s*;exec|eval return(redis.call('keys','*')) 0|flushdb|swapdb 0 1|
rpush L< 1000000000000@>|hset H< field@ #>|zadd Z< # member@>|sadd M< member@>|
setrange S 70000 #|setbit S # 1`, "\n", ""), "|")

var keyLetter = regexp.MustCompile(`\b[A-Z]\b`)

func randomCommand(rng *rand.Rand, commands []string, types string, step int) string {
	line := strings.ReplaceAll(commands[rng.IntN(len(commands))], "#", itoa(step))
	return keyLetter.ReplaceAllStringFunc(strings.ReplaceAll(line, "@", "#"), func(letter string) string {
		if letter == "K" {
			letter = string(types[rng.IntN(len(types))])
		}
		return strings.ToLower(letter) + itoa(rng.IntN(3))
	})
}

func sortedWords(s string) string { return strings.Join(slices.Sorted(strings.FieldsSeq(s)), " ") }

// comparison sends the same commands to a cluster and to a single node.
type comparison struct {
	*clients
	t        *testing.T
	single   *clients
	random   *rand.Rand
	members  []int
	types    string
	commands []string
	history  []string
}

func newComparison(t *testing.T, config Config, seed uint64) *comparison {
	alone := DefaultConfig()
	alone.Nodes, alone.SerialKeys = 1, config.SerialKeys
	c := &comparison{t: t, single: newClients(t, alone), random: rand.New(rand.NewPCG(seed, 0))}
	config.RepairRate, config.Tunnels = 1<<20, true
	c.clients, c.members = newClients(t, config), []int{0, 1, 2, 3, 4}[:config.Nodes]
	c.slowLinks(roundTrip / 2)
	c.types = []string{"S", "SL", "L", "HM", "ZP", "X", "SLHMZPX"}[seed%7]
	c.commands = slices.DeleteFunc(slices.Clone(sequentialCommands), func(line string) bool {
		return !strings.Contains(c.types+"K", keyLetter.FindString(line))
	})
	return c
}

func (c *comparison) close() {
	c.Close()
	c.single.Close()
}

func (c *comparison) note(format string, args ...any) {
	c.history = append(c.history, fmt.Sprintf(format, args...))
}

func (c *comparison) fail(format string, args ...any) {
	c.note("difference: "+format, args...)
	c.t.Fatal(c.recentHistory())
}

func (c *comparison) recentHistory() string {
	return strings.Join(c.history[max(0, len(c.history)-60):], "\n")
}

func (c *comparison) anyMember(except int) int {
	for {
		if node := c.members[c.random.IntN(len(c.members))]; node != except {
			return node
		}
	}
}

// treeElements is how often the <part> of a command is repeated: enough for a tree.
const treeElements = 600

// compare runs a few commands, on any nodes but one.
func (c *comparison) compare(except int) {
	for range c.random.IntN(4 << c.random.IntN(4)) {
		line, node := randomCommand(c.random, c.commands, c.types, len(c.history)), c.anyMember(except)
		got, rounds := c.repeat(node, treeElements, line)
		if strings.HasPrefix(line, "swapdb") && got != "OK" { // it needs all nodes
			continue
		}
		want, _ := c.single.repeat(0, treeElements, line)
		c.note("node %d, %d ms: %s: %.100q", node, rounds, line, got)
		if !isSameReply(line, got, want) {
			c.fail("%s: %.100q, want %.100q", line, got, want)
		}
	}
}

func isSameReply(line, got, want string) bool {
	return got == want || (inAnyOrder.MatchString(line) && sortedWords(got) == sortedWords(want))
}

var inAnyOrder = regexp.MustCompile(`keys|scan|hgetall|smembers|sinter`)

// disturb compares during a disturbance, and has a client that was blocked before it woken.
func (c *comparison) disturb(name string, begin disturbance) {
	node := c.anyMember(-1)
	woken, queue := make(chan string, 1), "q"+itoa(c.random.IntN(9))
	waiter := c.anyMember(node)
	var blocked sync.WaitGroup
	defer blocked.Wait()
	blocked.Go(func() { woken <- flat(c.pipeline(waiter, commandsOf("select 2;brpop "+queue+" 100"))) })
	c.compare(-1)
	c.note("%s of node %d", name, node)
	defer begin(c, node)()
	c.compare(node)
	pushed, _ := c.repeat(c.anyMember(node), 0, "select 2;lpush "+queue+" x")
	if got := <-woken; got != "OK "+queue+" x" {
		c.fail("after %s the blocked client gets %s", pushed, got)
	}
}

var comparisons = flag.Uint64("comparisons", 3, "the number of seeds of the comparisons with a single node")

// One client, whose commands go to any healthy node, gets the replies of a single node while others fail in turn.
func TestOneClientDoesNotNoticeFailures(t *testing.T) {
	for i := range *comparisons {
		seed := testkit.Seed + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { compareUnderFailures(t, seed) })
		})
	}
}

func compareUnderFailures(t *testing.T, seed uint64) {
	config := DefaultConfig()
	config.Nodes, config.SerialKeys = 3+2*int(seed%2), [][]string{nil, {"*"}, {"?1"}}[seed%3]
	c := newComparison(t, config, seed)
	defer c.close()
	names := slices.Sorted(maps.Keys(disturbances))
	c.random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	for _, name := range names {
		rest := []time.Duration{0, 0, time.Second, 12 * time.Second}[c.random.IntN(4)]
		time.Sleep(rest) // fake time; after the longest, a plain SET need not read first
		c.disturb(name, disturbances[name])
		c.AwaitConnected()
		c.note("healed")
		c.compare(-1)
	}
	c.disturb("replacement", replaceNode)
	c.compare(-1)
}
