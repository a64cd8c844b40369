package cli

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/kindredkv/kindred/engine"
)

// WhereCommand is kindred where.
type WhereCommand struct {
	Server
	Key string `arg:"" help:"The key."`
	DB  int    `short:"n" default:"0" help:"Its database (${default})."`
}

// whereResult is the JSON output of kindred where.
type whereResult struct {
	Key      binaryText         `redis:"key" json:"key"`
	Slot     int                `redis:"slot" json:"slot"`
	Equal    bool               `redis:"equal" json:"equal"`
	Replicas list[whereReplica] `redis:"replicas" json:"replicas"`
	Serial   bool               `redis:"serial" json:"serial"`
	Leader   string             `redis:"leader" json:"leader"`
}

// whereReplica is a node's copy of the key, or Error if the node did not respond. Dots and context entries have the
// form store-epoch-time, in hexadecimal.
type whereReplica struct {
	Node     string `redis:"node" json:"node"`
	Address  string `redis:"-" json:"address"`
	Role     string `redis:"role" json:"role"`
	Error    string `redis:"error" json:"error"`
	Kind     string `redis:"kind" json:"kind"`
	Deadline int64  `redis:"deadline" json:"deadline"`
	Cells    int64  `redis:"cells" json:"cells"`
	Versions int64  `redis:"versions" json:"versions"`
	Bytes    int64  `redis:"bytes" json:"bytes"`
	Digest   string `redis:"digest" json:"digest"`
	Dots     words  `redis:"dots" json:"dots"`
	Context  words  `redis:"context" json:"context"`
}

// Run queries one node, which queries all replicas.
func (c *WhereCommand) Run(out io.Writer) error {
	node, err := c.connect()
	if err != nil {
		return err
	}
	defer node.close()
	if c.DB != 0 {
		if _, err := node.do("SELECT", c.DB); err != nil {
			return err
		}
	}
	members, err := node.members()
	if err != nil {
		return err
	}
	var result whereResult
	if err := node.scan(&result, "RING", "WHERE", c.Key); err != nil {
		return err
	}
	stores := map[string]string{storePrefix(fmt.Sprintf("%016x", uint64(engine.SerialNode))): "serial"}
	for i := range members {
		stores[members[i].Store] = short(members[i].ID)
		stores[storePrefix(members[i].Store)] = short(members[i].ID)
		for j := range result.Replicas {
			if r := &result.Replicas[j]; r.Node == members[i].ID {
				r.Address = members[i].address()
			}
		}
	}
	err = c.show(out, result, func(out io.Writer) error { return result.write(out, stores) })
	if err == nil && !result.Equal {
		err = no("the replicas differ, or one does not answer")
	}
	return err
}

// storePrefix is engine.StorePrefix for an id in hexadecimal.
func storePrefix(id string) string { return id[:len(id)/2] }

// write prints the replicas, naming writers by their short node ids.
func (a *whereResult) write(out io.Writer, stores map[string]string) error {
	equal := "equal"
	if !a.Equal {
		equal = "not known to be equal"
	}
	serial := ""
	if a.Serial && a.Leader == "" {
		serial = " It is a serial key, and its slot has no majority."
	} else if a.Serial {
		serial = " It is a serial key, led by " + short(a.Leader) + "."
	}
	key := plain(string(a.Key))
	_, err := fmt.Fprintf(out, "%s is in slot %d. The primaries are %s.%s\n\n", key, a.Slot, equal, serial)
	if err != nil {
		return err
	}
	t := newTable("NODE", "ADDRESS", "ROLE", "TYPE", "CELLS", "VERSIONS", "BYTES", "EXPIRES",
		"NEWEST", "DIGEST", "CONTEXT")
	for i := range a.Replicas {
		r := &a.Replicas[i]
		if r.Error != "" {
			t.row(short(r.Node), r.Address, r.Role, r.Error)
			continue
		}
		expires, newest := "", ""
		if r.Deadline != 0 {
			expires = time.UnixMilli(r.Deadline).UTC().Format(time.RFC3339)
		}
		if len(r.Dots) > 0 {
			newest = dotText(r.Dots[0], stores)
		}
		context := make([]string, len(r.Context))
		for j, entry := range r.Context {
			context[j] = dotText(entry, stores)
		}
		t.row(short(r.Node), r.Address, r.Role, r.Kind, r.Cells, r.Versions, r.Bytes, expires, newest, r.Digest,
			strings.Join(context, " "))
	}
	return t.write(out)
}

// dotText formats a dot as the writing node and the time. A store that no current node has, as after a disk loss, is
// shown by its own id.
func dotText(dot string, stores map[string]string) string {
	parts := strings.Split(dot, "-")
	if len(parts) != 3 {
		return dot
	}
	ticks, err := strconv.ParseUint(parts[2], 16, 64)
	if err != nil {
		return dot
	}
	who := cmp.Or(stores[parts[0]], stores[storePrefix(parts[0])])
	if who == "" {
		who = "store:" + short(parts[0])
	}
	return who + "@" + time.UnixMilli(int64(ticks>>16)).UTC().Format("2006-01-02T15:04:05.000Z")
}
