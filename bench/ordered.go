package main

import (
	"fmt"
)

// orderedWrites measures what the vote on writes costs, through `port` of one of three nodes.
func (f *fleet) orderedWrites() contest {
	with := func(name string, offset int, more ...string) contestant {
		start := func() (*system, error) { return f.startNodes(f.settings.kindred, f.base+offset, 3, more...) }
		return contestant{name: name, start: start}
	}
	leaderless := with("ordered-writes no", 120, "--ordered-writes", "no")
	leaderless.peer = true
	var r round
	for _, size := range []load{{pipeline: 1, requests: 10_000}, {pipeline: 16, requests: 40_000}} {
		add := func(name string, l load) {
			l.pipeline, l.requests, l.random = size.pipeline, size.requests, 100_000
			r = append(r, f.rateInBursts(fmt.Sprint("requests /s, P", l.pipeline), name, 0, l).after(loadScripts))
		}
		add("INCR", load{test: "incr"})
		add("LPUSH", load{test: "lpush"})
		add("small script", load{command: evalSHA(swap, "swap:__rand_int__")})
		add("queue script", load{command: queueing("{queue}:")})
		add("the same on six slots", load{command: queueing("queue:")})
		add("undeclared key", load{command: evalSHA(addJob, "job:id", "job:waiting")})
	}
	for i := range r {
		r[i].defersNothing = true
	}
	contestants := []contestant{with("Kindred", 110), leaderless}
	return contest{title: "Ordered writes", interleaved: true, contestants: contestants, rounds: []round{r}}
}
