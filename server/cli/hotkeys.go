package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/gomodule/redigo/redis"
)

// HotkeysCommand is kindred hotkeys.
type HotkeysCommand struct {
	Server
	Count int `short:"c" default:"20" help:"How many keys to show (${default})."`
}

// hotkeysResult is the JSON output of kindred hotkeys: the hottest keys, and the nodes that did not respond.
type hotkeysResult struct {
	Keys   []hotkey           `json:"keys"`
	Silent []unresponsiveNode `json:"silent"`
}

// hotkey is a key with its estimated command rates.
type hotkey struct {
	Key    binaryText `json:"key"`
	DB     int64      `json:"db"`
	Reads  float64    `json:"reads_per_second"`
	Writes float64    `json:"writes_per_second"`
	Share  float64    `json:"share"`
	Node   string     `json:"node"`
}

// unresponsiveNode is a node that did not respond, and why.
type unresponsiveNode struct {
	Node  string `json:"node"`
	Error string `json:"error"`
}

// hotSample is the reply to HOTKEYS.
type hotSample struct {
	Sample int64    `redis:"sample"`
	Millis int64    `redis:"milliseconds"`
	Uses   int64    `redis:"uses"`
	Keys   hotNames `redis:"keys"`
}

// hotName is one key of a hotSample.
type hotName struct {
	name              string
	db, reads, writes int64
}

type hotNames []hotName

// RedisScan implements redis.Scanner.
func (h *hotNames) RedisScan(src any) error {
	rows, err := redis.Values(src, nil)
	for _, row := range rows {
		var k hotName
		values, bad := redis.Values(row, nil)
		if bad == nil {
			_, bad = redis.Scan(values, &k.name, &k.db, &k.reads, &k.writes)
		}
		if bad != nil {
			return bad
		}
		*h = append(*h, k)
	}
	return err
}

// Run queries every node, since each counts the keys that it coordinates.
func (c *HotkeysCommand) Run(out io.Writer) error {
	first, members, err := c.discover()
	if err != nil {
		return err
	}
	defer first.close()
	samples := make([]hotSample, len(members))
	errs := c.queryEach(members, func(i int, node *client) error { return node.scan(&samples[i], "HOTKEYS", c.Count) })
	result := hotkeysResult{Keys: []hotkey{}, Silent: []unresponsiveNode{}}
	for i, err := range errs {
		if err != nil {
			result.Silent = append(result.Silent, unresponsiveNode{members[i].ID, errorText(err)})
		}
	}
	result.take(members, samples)
	result.Keys = result.Keys[:min(max(0, c.Count), len(result.Keys))]
	return c.show(out, result, result.write)
}

// take merges the samples of all nodes, hottest key first.
func (a *hotkeysResult) take(members []member, samples []hotSample) {
	all := 0.0
	for i, s := range samples {
		rate := 1000 * float64(s.Sample) / float64(max(1, s.Millis))
		all += rate * float64(s.Uses)
		for _, k := range s.Keys {
			a.Keys = append(a.Keys, hotkey{
				Key: binaryText(k.name), DB: k.db, Reads: rate * float64(k.reads),
				Writes: rate * float64(k.writes), Node: members[i].ID,
			})
		}
	}
	for i := range a.Keys {
		a.Keys[i].Share = (a.Keys[i].Reads + a.Keys[i].Writes) / max(1, all)
	}
	slices.SortStableFunc(a.Keys, func(x, y hotkey) int { return cmp.Compare(y.Reads+y.Writes, x.Reads+x.Writes) })
}

func (a *hotkeysResult) write(out io.Writer) error {
	t := newTable("READS/S", "WRITES/S", "SHARE", "DB", "NODE", "KEY")
	for i := range a.Keys {
		k := &a.Keys[i]
		t.row(fmt.Sprintf("%.0f", k.Reads), fmt.Sprintf("%.0f", k.Writes), percent(k.Share), k.DB, short(k.Node), k.Key)
	}
	if len(t.rows) == 0 {
		if _, err := fmt.Fprintln(out, "No hot keys in the last few seconds."); err != nil {
			return err
		}
	} else if err := t.write(out); err != nil {
		return err
	}
	for _, n := range a.Silent {
		if _, err := fmt.Fprintf(out, "%s could not be queried: %s\n", short(n.Node), plain(n.Error)); err != nil {
			return err
		}
	}
	return nil
}
