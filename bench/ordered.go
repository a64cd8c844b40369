package main

import (
	"fmt"
)

// orderedWrites measures what the vote on writes costs, through `port` of one of three nodes.
func (f *fleet) orderedWrites() contest {
	ordered := f.kindreds("", 0, func(path string, port int) (*system, error) { return f.startNodes(path, port, 3) })
	leaderless := contestant{name: "ordered-writes no", peer: true, start: func() (*system, error) {
		return f.startNodes(f.settings.kindred, f.base+130, 3, "--ordered-writes", "no")
	}}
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
	contestants := append(ordered, leaderless)
	return contest{title: "Ordered writes", interleaved: true, contestants: contestants, rounds: []round{r}}
}
