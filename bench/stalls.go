package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
)

// stallLoads write enough to cause several flush cycles of dirty rows, and compactions.
var stallLoads = []load{
	{test: "set", requests: 4_000_000}, {test: "mset", requests: 300_000}, {test: "hset", requests: 2_000_000},
}

// measureStalls prints a node's commit latency at full load.
func (f *fleet) measureStalls(w io.Writer) error {
	if err := errors.Join(f.startRedis(), f.startKindred()); err != nil {
		return err
	}
	node := &testCluster{fleet: f, system: f.kindred}
	fmt.Fprintf(w, "| load | commits | stalls | longest commit | target | p99.9 ms, kindred / %s |\n"+
		"|---|--:|--:|--:|--:|--:|\n", f.redis.name)
	var commitsBefore, stallsBefore int64
	for _, l := range stallLoads {
		l.pipeline, l.clients, l.requests = 16, 50, f.scale(l.requests)
		running := []*system{f.kindred, f.redis}
		ours, failed := f.sample(l, &side{system: f.kindred, port: f.kindred.port}, running)
		theirs, peerFailed := f.sample(l, &side{system: f.redis, port: f.redis.port}, running)
		commits, noCommits := node.info("store_commits", 0)
		stalls, noStalls := node.info("store_stalls", 0)
		longest, noLongest := node.info("store_longest_commit_us", 0)
		if err := errors.Join(failed, peerFailed, noCommits, noStalls, noLongest); err != nil {
			return err
		}
		fmt.Fprintf(w, "| %s, %d times | %d | %d | %.1f ms | 20 ms | %.1f / %.1f |\n",
			strings.ToUpper(l.test), l.requests,
			commits-commitsBefore, stalls-stallsBefore, float64(longest)/1000, ours.p999, theirs.p999)
		commitsBefore, stallsBefore = commits, stalls
	}
	return nil
}
