package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// rows returns the comparisons selected by the command line.
func (f *fleet) rows() []row {
	kept := []row{}
	for _, r := range append(f.stringRows(), f.typeRows()...) {
		if strings.Contains(r.name, f.only) && (r.types || !f.settings.types) && !(r.types && f.settings.strings) {
			if f.short {
				r.load.requests /= 50
			}
			r.load.clients = 50
			kept = append(kept, r)
		}
	}
	return kept
}

func (f *fleet) sides() (one side, redisOne []side, three side, redisThree []side) {
	one = side{system: f.kindred, port: f.kindred.port}
	for _, s := range append([]*system{f.redis}, f.otherServers...) {
		redisOne = append(redisOne, side{system: s, port: s.port})
	}
	three = side{system: f.kindredThree, port: f.kindredThree.port, cluster: true}
	redisThree = []side{{system: f.redisCluster, port: f.redisCluster.port, cluster: true}}
	return one, redisOne, three, redisThree
}

// throughOne is the plain port of one of three nodes, which accepts all keys.
func (f *fleet) throughOne() side {
	return side{system: f.kindredThree, port: f.kindredThree.port - 1000}
}

// stringRows are PING, SET and GET, on one node and on three.
func (f *fleet) stringRows() (rows []row) {
	one, redisOne, three, redisThree := f.sides()
	through := f.throughOne()
	readOne := three
	readOne.prepare = func() error { return f.readQuorum(1) }
	add := func(name, test string, pipeline, requests int, kindred side, peers []side, target float64) {
		rows = append(rows, row{
			name: name, load: load{test: test, pipeline: pipeline, requests: requests}, kindred: kindred,
			peers: peers, target: target,
		})
	}
	add("PING P1, one node", "ping_mbulk", 1, 200_000, one, redisOne, 0)
	add("PING P16, one node", "ping_mbulk", 16, 1_500_000, one, redisOne, 0)
	add("SET P1, one node", "set", 1, 200_000, one, redisOne, unpipelinedAim)
	add("GET P1, one node", "get", 1, 200_000, one, redisOne, unpipelinedAim)
	add("SET P16, one node", "set", 16, 1_000_000, one, redisOne, pipelinedAims["set"])
	add("GET P16, one node", "get", 16, 1_500_000, one, redisOne, pipelinedAims["get"])
	for _, p := range f.peers {
		peer := []side{{system: p, port: p.port}}
		add("SET P1, one node against "+p.name, "set", 1, 100_000, one, peer, 0)
		add("GET P1, one node against "+p.name, "get", 1, 100_000, one, peer, 0)
		add("SET P16, one node against "+p.name, "set", 16, 400_000, one, peer, 0)
		add("GET P16, one node against "+p.name, "get", 16, 600_000, one, peer, 0)
		for _, s := range []side{through, three} {
			where := map[bool]string{false: "port", true: "cluster-port"}[s.cluster] +
				" of three nodes against " + p.name
			add("SET P1, "+where, "set", 1, 60_000, s, peer, 0)
			add("GET P1, "+where, "get", 1, 60_000, s, peer, 0)
			add("SET P16, "+where, "set", 16, 150_000, s, peer, 0)
			add("GET P16, "+where, "get", 16, 250_000, s, peer, 0)
		}
	}
	add("SET P1, three nodes", "set", 1, 100_000, three, redisThree, 0.5)
	add("GET P1, three nodes", "get", 1, 100_000, three, redisThree, 0.5)
	add("SET P16, three nodes", "set", 16, 400_000, three, redisThree, 0.35)
	add("GET P16, three nodes", "get", 16, 600_000, three, redisThree, 0.35)
	add("GET P1, three nodes, R=1 against one node", "get", 1, 100_000, readOne, []side{one}, 0.8)
	add("GET P16, three nodes, R=1 against one node", "get", 16, 600_000, readOne, []side{one}, 0.8)
	add("SET P1, through port of one of three", "set", 1, 100_000, through, redisThree, 0)
	add("GET P1, through port of one of three", "get", 1, 100_000, through, redisThree, 0)
	add("SET P16, through port of one of three", "set", 16, 400_000, through, redisThree, 0)
	add("GET P16, through port of one of three", "get", 16, 600_000, through, redisThree, 0)
	return rows
}

// defaultList is redis-benchmark's default list of tests in its order, without PING, SET and GET.
var defaultList = []string{
	"incr", "lpush", "rpush", "lpop", "rpop", "sadd", "hset", "spop", "zadd", "zpopmin", "lrange_100",
	"lrange_300", "lrange_500",
	"lrange_600", "mset",
}

// largeCollections are commands on collections of a million elements. redis-benchmark replaces __rand_int__ with a
// random 12-digit number. Each read follows the write to its collection.
var largeCollections = []struct {
	name    string
	command string
}{
	{"HSET of 1M fields", "HSET large:hash __rand_int__ __data__"},
	{"HGET of 1M fields", "HGET large:hash __rand_int__"},
	{"SADD of 1M members", "SADD large:set __rand_int__"},
	{"SISMEMBER of 1M members", "SISMEMBER large:set __rand_int__"},
	{"ZADD of 1M members", "ZADD large:zset __rand_int__ __rand_int__"},
	{"ZSCORE of 1M members", "ZSCORE large:zset __rand_int__"},
	{"ZRANK of 1M members", "ZRANK large:zset __rand_int__"},
	{"LPUSH to 1M elements", "LPUSH large:list __data__"},
	{"RPOP of 1M elements", "RPOP large:list"},
	{"LINDEX 100 of 1M elements", "LINDEX large:list 100"},
}

// typeRequests returns the number of requests for a test at P1 and P16: enough for about a second or more, so that the
// figure includes Kindred's compactions.
func typeRequests(test string) (p1, p16 int) {
	switch {
	case strings.HasPrefix(test, "lrange"):
		return 10_000, 40_000
	case test == "mset":
		return 40_000, 160_000
	case test == "spop" || test == "zpopmin":
		return 40_000, 200_000 // few enough not to exhaust what SADD and ZADD wrote
	}
	return 40_000, 600_000
}

// typeRows are redis-benchmark's default list, and collections of a million elements.
func (f *fleet) typeRows() (rows []row) {
	one, redisOne, three, redisThree := f.sides()
	add := func(name string, l load, kindred side, peers []side, target float64) {
		rows = append(rows, row{name: name, load: l, kindred: kindred, peers: peers, target: target, types: true})
	}
	for _, test := range defaultList {
		name := strings.ToUpper(test)
		many, more := typeRequests(test)
		add(name+" P1, one node", load{test: test, pipeline: 1, requests: many}, one, redisOne, unpipelinedAim)
		add(name+" P16, one node", load{test: test, pipeline: 16, requests: more}, one, redisOne,
			cmp.Or(pipelinedAims[test], 0.7))
		// With --cluster, redis-benchmark ends on a 250 ms tick, so a short run would make both sides look alike.
		add(name+" P1, three nodes", load{test: test, pipeline: 1, requests: 100_000}, three, redisThree, 0.4)
	}
	for _, c := range largeCollections {
		command := strings.Fields(strings.ReplaceAll(c.command, "__data__", strings.Repeat("x", 100)))
		add(c.name+" P1", load{command: command, pipeline: 1, requests: 40_000}, one, redisOne, 0.6)
		add(c.name+" P16", load{command: command, pipeline: 16, requests: 400_000}, one, redisOne, 0.5)
	}
	return append(rows, f.scriptRows()...)
}

// prepareTypes loads the scripts and, if any row needs them, creates the large collections on the single nodes.
func (f *fleet) prepareTypes(rows []row) error {
	singles := append([]*system{f.redis, f.kindred}, f.otherServers...)
	for _, s := range append(singles, f.kindredThree) {
		if err := loadScripts(s); err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(rows, func(r row) bool { return strings.Contains(r.name, " 1M ") }) {
		return nil
	}
	n := 1_000_000
	if f.short {
		n = 10_000
	}
	for _, s := range singles {
		if err := fillCollections(s.port, "large", n); err != nil {
			return fmt.Errorf("fill collections of %s: %w", s.name, err)
		}
	}
	return nil
}
