package clustertest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/pipeline"
)

// isolation is a writer that repeatedly changes many things at once, and a reader that must find them consistent.
type isolation struct {
	name string
	// write and read are pipelines. K stands for each of the keys, and V for the number of the round: see spread.
	write, read string
	// alike checks the words of the reader's last reply.
	alike func(words []string) bool
}

// isolatedKeys is how many keys, or fields, change at once.
const isolatedKeys = 24

func allEqual(words []string) bool {
	return len(words) >= isolatedKeys && len(slices.Compact(words[len(words)-isolatedKeys:])) == 1
}

func noneOrEqual(words []string) bool {
	return len(words) <= 1 || len(words) == isolatedKeys && allEqual(words)
}

// rising reports whether no read returned an older number than the previous one.
func rising(words []string) bool {
	number := func(word string) int {
		n, _ := strconv.Atoi(word)
		return n
	}
	return slices.IsSortedFunc(words, func(a, b string) int { return number(a) - number(b) })
}

func allOrNone(words []string) bool {
	return words[0] == "(integer) 0" || words[0] == fmt.Sprint("(integer) ", isolatedKeys)
}

func none(words []string) bool { return words[0] == "(integer) 0" }

// wide pads the fields of a hash so that they do not fit in its record.
var wide = strings.Repeat("x", 200)

var isolations = []isolation{
	{"MGET", "mset [K V]", "mget [K]", allEqual},
	{"MGETs in a pipeline", "mset [K V]", "mget [K];get other;mget [K];mget [K]", allEqual},
	{"EXISTS", "mset [K V];del [K]", "exists [K]", allOrNone},
	{"TOUCH", "mset [K V];del [K]", "touch [K]", allOrNone},
	{"SUNION", "multi;del [K];[sadd K V;]exec", "sunion [K]", func(words []string) bool { return len(words) <= 1 }},
	{"GETs in a transaction", "mset [K V]", "multi;[get K;]exec", allEqual},
	{"GETs of one key in a transaction", "set k V", "multi;[get k;]exec", allEqual},
	{"HMGET", "hset h [K V" + wide + "]", "hmget h [K]", allEqual},
	{"HGETALL", "hset h [K V" + wide + "]", "hvals h", noneOrEqual},
	{"LRANGE", "multi;[rpush l V" + wide + ";]ltrim l -24 -1;exec", "lrange l 0 -1", noneOrEqual},
	{"HGETs in a transaction", "hset h [K V" + wide + "]", "multi;[hget h K;]exec", allEqual},
	{"PUBLISH in a transaction", "multi;[set K V;publish c m;]exec", "multi;mget [K];exec", allEqual},
	{"FLUSHDB in a transaction", "multi;[set K V;]flushdb;exec", "exists [K]", none},
	{"FLUSHALL amid a transaction", "multi;[set K V;]flushall;set other V;exec", "exists [K]", none},
	{"FLUSHALL after SWAPDB", "multi;[set K V;]swapdb 1 2;flushall;set other V;exec", "exists [K]", none},
	{"other commands in a transaction", "multi;[set K V;unwatch;client id;script load return;]exec",
		"multi;mget [K];exec", allEqual},
}

// inOrder holds only if one node coordinates all keys. Otherwise the commands of a pipeline run concurrently.
var inOrder = isolation{"GET after GET", "mset [K V]", "[get K;]echo 99999", rising}

// spread expands a pattern into commands. Text in brackets is repeated for each key.
func spread(pattern, tag string, round int) (commands [][]string) {
	var text strings.Builder
	for {
		before, rest, more := strings.Cut(pattern, "[")
		text.WriteString(before)
		if !more {
			break
		}
		var each string
		each, pattern, _ = strings.Cut(rest, "]")
		for key := range isolatedKeys {
			text.WriteString(strings.ReplaceAll(each, "K", fmt.Sprint(tag, "key", key)) + " ")
		}
	}
	for line := range strings.SplitSeq(strings.ReplaceAll(text.String(), "V", fmt.Sprint(round)), ";") {
		commands = append(commands, strings.Fields(line))
	}
	return commands
}

// No reader sees a partial command or transaction, whatever the slots and nodes.
func TestNoPartialReads(t *testing.T) {
	for _, nodes := range []int{1, 3, 5} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := DefaultConfig()
				config.Nodes = nodes
				c := newClients(t, config)
				defer c.Close()
				for _, i := range isolations {
					for _, tag := range []string{"", "{tag}"} {
						c.do(0, []string{"flushall"})
						i.run(t, c, tag)
					}
				}
				inOrder.run(t, c, "{ordered}")
				if nodes == 1 {
					inOrder.run(t, c, "any")
				}
			})
		})
	}
}

// run runs the writer and the reader concurrently. They synchronize periodically so that fake time can advance.
func (i isolation) run(t *testing.T, c *clients, tag string) {
	const writes, reads = 4, 12
	meetings := 30
	if !testkit.Soak {
		meetings = 6
	}
	read, failed := spread(i.read, tag, 0), false
	for meeting := 0; meeting < meetings && !failed; meeting++ {
		var writer sync.WaitGroup
		writer.Go(func() {
			for round := meeting * writes; round < (meeting+1)*writes; round++ {
				got := c.pipeline(round%len(c.Nodes), spread(i.write, tag, round))
				if strings.Contains(strings.Join(got, " "), "(error)") {
					t.Errorf("%s, keys %skey…: the writer got %q", i.name, tag, got)
				}
			}
		})
		for round := 0; round < reads && !failed; round++ {
			got := c.pipeline(round%len(c.Nodes), read)
			failed = !i.alike(slices.Clone(got))
			if failed {
				t.Errorf("%s, keys %skey…: the reader got %.6q", i.name, tag, got[max(0, len(got)-isolatedKeys):])
			}
		}
		writer.Wait()
	}
}

// A split read takes one round for keys without recent writes, and two for others. A deletion counts as a write.
func TestRoundsOfMGET(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.Settings.Quorum.R = 3, 3
		c := newClients(t, config)
		defer c.Close()
		for _, change := range []string{"mset a 1 b 2", "del a", "pexpire b 1000000"} {
			c.do(0, strings.Fields(change))
			for _, want := range []int{2, 1} {
				if got := c.rounds(1, "mget", "a", "b"); got != want {
					t.Errorf("after %s: %d rounds, want %d", change, got, want)
				}
				time.Sleep(3 * time.Second) // the keys count as not recently written
			}
		}
	})
}

// rounds returns how many times a command makes its node call the cluster.
func (c *clients) rounds(node int, args ...string) int {
	s := c.session(node)
	defer s.handler.Closed(s.Session)
	counted := &countedCluster{Cluster: s.handler.Cluster}
	h := pipeline.New(command.Options{
		Table: s.handler.Table(), Cluster: counted, Settings: s.handler.Settings, Clients: s.handler.Clients,
		Now: s.handler.Now, Logger: s.handler.Logger,
	})
	(&client{s.Session, h}).do(c.t, args...)
	return counted.batches
}

type countedCluster struct {
	command.Cluster
	batches int
}

func (c *countedCluster) Execute(batch []*cluster.Command, done func()) bool {
	c.batches++
	return c.Cluster.Execute(batch, done)
}
