package main

import (
	"fmt"
	"strings"
	"time"
)

// The aims for one node, as ratios to the fastest peer.
const (
	unpipelinedAim = 0.95
	scriptAim      = 0.8
)

var pipelinedAims = map[string]float64{
	"set": 1.3, "get": 1, "incr": 1.2, "lpush": 1.1, "lpop": 1.1, "sadd": 0.9, "hset": 1, "zadd": 1.1, "zpopmin": 1.1,
}

// oneNode runs redis-benchmark's tests in its order. GET finds only what SET has written, so most GETs miss.
func (f *fleet) oneNode() contest {
	var r round
	for _, size := range []load{{pipeline: 16, requests: 300_000}, {pipeline: 1, requests: 40_000}} {
		table := fmt.Sprintf("requests /s, P%d", size.pipeline)
		for test := range strings.FieldsSeq("set get incr lpush lpop sadd hset zadd zpopmin") {
			l, aim := size, pipelinedAims[test]
			l.test = test
			if l.pipeline == 1 {
				aim = unpipelinedAim
			}
			if test == "zpopmin" {
				l.requests = l.requests * 4 / 5 // ZADD repeats some members, and the set must not run empty
			}
			r = append(r, f.rateInBursts(table, strings.ToUpper(test), aim, l))
		}
	}
	const table = "transactions and scripts /s"
	for _, size := range []load{{pipeline: 16, requests: 40_000}, {pipeline: 1, requests: 10_000}} {
		multi, script := size, size
		multi.exchange = transaction
		script.command, script.requests = evalSHA(swap, "swap:__rand_int__"), 2*size.requests
		r = append(r, f.rateInBursts(table, fmt.Sprint("MULTI P", size.pipeline), scriptAim, multi),
			f.rateInBursts(table, fmt.Sprint("EVALSHA P", size.pipeline), scriptAim, script).after(loadScripts))
	}
	r = append(r, f.halfLoadLatency())
	c := contest{title: "One node", interleaved: true, contestants: f.singleNodes("", 0), rounds: []round{r}}
	c.peers = []peer{redis8Peer, valkeyPeer, redis7Peer}
	for _, p := range f.servers {
		c.contestants = append(c.contestants, f.singleServer(p))
	}
	return c
}

// clusterRate is rate for SET or GET on 100,000 keys.
func (f *fleet) clusterRate(test string, pipeline, requests int, aim float64) step {
	return f.rate("requests /s", fmt.Sprintf("%s P%d", strings.ToUpper(test), pipeline), aim,
		load{test: test, pipeline: pipeline, requests: requests, random: 100_000})
}

// threeNodes has runs of several seconds, because with --cluster redis-benchmark ends on a 250 ms tick.
func (f *fleet) threeNodes() contest {
	masters := contestant{name: f.servers[0].name + ", three masters", peer: true}
	masters.start = func() (*system, error) { return f.startRedisNodes(f.base+10, 0) }
	return contest{
		title: "Three nodes with cluster clients", interleaved: true, peers: []peer{redis8Peer},
		contestants: append(f.kindreds("", 0, f.steady(f.startClusterPorts)), masters),
		rounds: []round{{
			f.clusterRate("set", 1, 150_000, 0.6), f.clusterRate("get", 1, 200_000, 0.75),
			f.clusterRate("set", 16, 800_000, 0.45), f.clusterRate("get", 16, 1_600_000, 0.7),
		}},
	}
}

// externalServers compares `port` of three nodes with the servers from -peer. The aims are those for Dynomite.
func (f *fleet) externalServers() contest {
	c := contest{
		title: "Three nodes against Dynomite", interleaved: true,
		contestants: f.kindreds("", 0, f.steady(func(path string, port int) (*system, error) {
			return f.startNodes(path, port, 3)
		})),
		rounds: []round{{
			f.clusterRate("set", 1, 40_000, 1.3), f.clusterRate("get", 1, 40_000, 0),
			f.clusterRate("set", 16, 80_000, 4), f.clusterRate("get", 16, 80_000, 0),
		}},
	}
	for _, p := range f.peers {
		start := func() (*system, error) { return p, nil }
		c.contestants = append(c.contestants, contestant{name: p.name, peer: true, start: start})
	}
	if len(f.peers) == 0 {
		c.skipped = "start Dynomite and pass `-peer Dynomite=HOST:PORT`"
	}
	return c
}

// halfLoadLatency measures the p99.9 of a SET and a GET, at half of the rate that the server has just reached.
func (f *fleet) halfLoadLatency() step {
	pair := &exchange{commands: []string{"SET key:__rand_int__ " + value, "GET key:__rand_int__"}, lines: 3}
	c := column{table: "at half load", name: "p99.9, ms", digits: 2, smaller: true, aim: 1}
	return step{column: c, measure: func(s *system) (float64, error) {
		l := load{exchange: pair, pipeline: 1, clients: 50, requests: f.scale(20_000)}
		full, err := l.run(s, s.port, false)
		if err != nil {
			return 0, err
		}
		l.requests, l.interval = 3*l.requests, time.Duration(2*float64(l.clients)/full.rate*float64(time.Second))
		half, err := l.run(s, s.port, false)
		return half.p999, err
	}}
}

// steady waits out the ten seconds after nodes have connected, in which every write reads first.
func (f *fleet) steady(start starter) starter {
	return func(path string, port int) (*system, error) {
		s, err := start(path, port)
		time.Sleep(10 * time.Second / time.Duration(f.part))
		return s, err
	}
}
