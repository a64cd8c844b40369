package cli

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

// sample holds the counters of all nodes at one time.
type sample struct {
	at    time.Time
	nodes []nodeSample
}

// nodeSample is one node of a sample.
type nodeSample struct {
	member
	info     map[string]string
	commands map[string]*usage
	err      error
}

// of returns a node's sample, or an empty one.
func (g *sample) of(id string) *nodeSample {
	for i := range g.nodes {
		if g.nodes[i].ID == id && g.nodes[i].err == nil {
			return &g.nodes[i]
		}
	}
	return &nodeSample{}
}

// usage is a command's call count, total time in microseconds, and cumulative latency histogram.
type usage struct {
	calls, micros int64
	histogram     map[int64]int64
}

// since returns the difference from an earlier count. A restarted node counts from 0.
func (u *usage) since(then *usage) *usage {
	if then == nil || then.calls > u.calls {
		return u
	}
	out := &usage{calls: u.calls - then.calls, micros: u.micros - then.micros, histogram: map[int64]int64{}}
	for bound := range u.histogram {
		out.histogram[bound] = u.upTo(bound) - then.upTo(bound)
	}
	return out
}

// upTo returns the number of calls that took at most bound microseconds.
func (u *usage) upTo(bound int64) (n int64) {
	for b, calls := range u.histogram {
		if b <= bound {
			n = max(n, calls)
		}
	}
	return n
}

func (u *usage) add(o *usage) {
	sum := map[int64]int64{}
	for _, one := range []*usage{u, o} {
		for bound := range one.histogram {
			sum[bound] = u.upTo(bound) + o.upTo(bound)
		}
	}
	u.calls, u.micros, u.histogram = u.calls+o.calls, u.micros+o.micros, sum
}

// percentile returns a latency percentile in microseconds, or 0 without calls.
func (u *usage) percentile(percent int64) int64 {
	bounds := make([]int64, 0, len(u.histogram))
	for bound := range u.histogram {
		bounds = append(bounds, bound)
	}
	slices.Sort(bounds)
	if len(bounds) == 0 || u.upTo(bounds[len(bounds)-1]) == 0 {
		return 0
	}
	all := u.upTo(bounds[len(bounds)-1])
	for _, bound := range bounds {
		if u.upTo(bound)*100 >= all*percent {
			return bound
		}
	}
	return bounds[len(bounds)-1]
}

// sample queries all nodes.
func (c *TopCommand) sample() (*sample, error) {
	first, members, err := c.discover()
	if err != nil {
		return nil, err
	}
	defer first.close()
	out := &sample{at: time.Now(), nodes: make([]nodeSample, len(members))}
	errs := c.queryEach(members, func(i int, node *client) error { return out.nodes[i].query(node) })
	for i := range members {
		out.nodes[i].member, out.nodes[i].err = members[i], errs[i]
	}
	return out, nil
}

func (n *nodeSample) query(c *client) (err error) {
	if n.info, err = c.info("clients", "memory", "kindred", "commandstats"); err != nil {
		return err
	}
	n.commands = map[string]*usage{}
	for field, value := range n.info {
		if name, ok := strings.CutPrefix(field, "cmdstat_"); ok {
			n.commands[name] = &usage{
				calls: part(value, "calls"), micros: part(value, "usec"), histogram: map[int64]int64{},
			}
		}
	}
	rows, err := redis.Values(c.do("LATENCY", "HISTOGRAM"))
	if err != nil {
		return err
	}
	for i := 0; i+1 < len(rows); i += 2 {
		name, _ := redis.String(rows[i], nil)
		fields, err := redis.Values(rows[i+1], nil)
		if err != nil || len(fields) < 4 || n.commands[name] == nil {
			continue // an unknown reply format
		}
		counts, err := redis.Int64s(fields[3], nil)
		for j := 0; err == nil && j+1 < len(counts); j += 2 {
			n.commands[name].histogram[counts[j]] = counts[j+1]
		}
	}
	return nil
}

// part returns a number from a list like "a=1,b=2".
func part(text, name string) int64 {
	for field := range strings.SplitSeq(text, ",") {
		if value, ok := strings.CutPrefix(field, name+"="); ok {
			n, _ := strconv.ParseInt(value, 10, 64)
			return n
		}
	}
	return 0
}
