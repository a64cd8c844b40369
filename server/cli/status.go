package cli

import (
	"fmt"
	"io"
	"strconv"
	"strings"
)

// StatusCommand is kindred status.
type StatusCommand struct{ Server }

// statusResult is the JSON output of kindred status: the cluster as the contact node sees it.
type statusResult struct {
	Server             string       `json:"server"`
	Members            int          `json:"members"`
	Alive              int          `json:"alive"`
	Replicas           int          `json:"replicas"`
	ReadQuorum         int          `json:"read_quorum"`
	WriteQuorum        int          `json:"write_quorum"`
	RingVersion        string       `json:"ring_version"`
	SlotsWithoutQuorum int          `json:"slots_without_quorum"`
	Nodes              []statusNode `json:"nodes"`
	SerialKeys         []string     `json:"serial_keys"`
	WithoutMajority    int          `json:"slots_without_majority"`
}

// statusNode is one node. If it was not reached, Load and Hints are null and Error says why.
type statusNode struct {
	ID          string      `json:"id"`
	Address     string      `json:"address"`
	Self        bool        `json:"self"`
	State       string      `json:"state"`
	Alive       bool        `json:"alive"`
	Slow        bool        `json:"slow"`
	Zone        string      `json:"zone"`
	Weight      int         `json:"weight"`
	Share       float64     `json:"share"`
	Replicates  int         `json:"replicates"`
	Coordinates int         `json:"coordinates"`
	Leads       int         `json:"leads"`
	Version     string      `json:"version"`
	Load        *statusLoad `json:"load"`
	Hints       *hintTotal  `json:"hints"`
	Error       string      `json:"error"`
	Closed      int         `json:"slots_closed"` // to serial commands
}

// statusLoad is a node's load and resource usage.
type statusLoad struct {
	OpsPerSecond  int64 `json:"ops_per_second"`
	Clients       int64 `json:"clients"`
	MemoryBytes   int64 `json:"memory_bytes"`
	DiskBytes     int64 `json:"disk_bytes"`
	DiskFreeBytes int64 `json:"disk_free_bytes"`
	DiskFull      bool  `json:"disk_nearly_full"`
	UptimeSeconds int64 `json:"uptime_seconds"`

	obstacle string // the cause of DiskFull, unless that is a lack of space
}

// obstacleIn returns statusLoad.obstacle, given the fields of INFO.
func obstacleIn(info map[string]string) string {
	switch {
	case number(info, "disk_directory_missing") == 1:
		return "its data directory or a file in it was deleted, moved or replaced"
	case number(info, "disk_descriptors_missing") == 1:
		return "it has no free file descriptor for a checkpoint"
	}
	return ""
}

// hintTotal is the total of a node's hints.
type hintTotal struct {
	Keys  int64 `json:"keys"`
	Bytes int64 `json:"bytes"`
}

// Run gets the members from the contact node, and then queries each.
func (c *StatusCommand) Run(out io.Writer) error {
	first, members, err := c.discover()
	if err != nil {
		return err
	}
	defer first.close()
	info, err := first.info("kindred")
	if err != nil {
		return err
	}
	result := statusResult{
		Server: c.Server.Server, Members: len(members), Replicas: number(info, "replicas"),
		ReadQuorum:  number(info, "read_quorum"),
		WriteQuorum: number(info, "write_quorum"), RingVersion: info["ring_version"],
		SlotsWithoutQuorum: number(info, "slots_without_quorum"), Nodes: make([]statusNode, len(members)),
		SerialKeys:      strings.Fields(info["serial_keys"]),
		WithoutMajority: number(info, "serial_slots_without_majority"),
	}
	for i, share := range shares(members) {
		m := &members[i]
		if m.Alive {
			result.Alive++
		}
		result.Nodes[i] = statusNode{
			ID: m.ID, Address: m.address(), Self: m.Self, State: m.State, Alive: m.Alive, Slow: m.Slow,
			Zone: m.Zone, Weight: m.Weight,
			Share: share, Replicates: m.Replicates, Coordinates: m.Coordinates, Version: m.Version,
		}
	}
	errs := c.queryEach(members, func(i int, peer *client) error { return result.Nodes[i].query(peer) })
	for i, err := range errs {
		result.Nodes[i].Error = errorText(err)
	}
	return c.show(out, result, result.write)
}

// query gets the node's own statistics.
func (n *statusNode) query(c *client) error {
	info, err := c.info("server", "clients", "memory", "stats", "kindred")
	if err != nil {
		return err
	}
	n.Leads, n.Closed = number(info, "serial_slots_led"), number(info, "serial_slots_closed")
	n.Load = &statusLoad{
		OpsPerSecond: int64(number(info, "instantaneous_ops_per_sec")),
		Clients:      int64(number(info, "connected_clients")),
		MemoryBytes:  int64(number(info, "used_memory")), DiskBytes: int64(number(info, "disk_bytes")),
		DiskFreeBytes: int64(number(info, "disk_free_bytes")), DiskFull: number(info, "disk_nearly_full") == 1,
		UptimeSeconds: int64(number(info, "uptime_in_seconds")), obstacle: obstacleIn(info),
	}
	hints, err := c.hints()
	if unknown(err) {
		return nil // a version without hints keeps none
	}
	if err != nil {
		return err
	}
	n.Hints = &hintTotal{}
	for _, h := range hints {
		n.Hints.Keys += h.Keys
		n.Hints.Bytes += h.Bytes
	}
	return nil
}

// number returns a field of INFO as an integer, or 0.
func number(info map[string]string, name string) int {
	n, _ := strconv.Atoi(info[name])
	return n
}

func (a *statusResult) write(out io.Writer) error {
	_, err := fmt.Fprintf(out, "%s, %d reachable from %s. N=%d R=%d W=%d. %s without a quorum.\n%s\n",
		plural(a.Members, "node"), a.Alive,
		a.Server, a.Replicas, a.ReadQuorum, a.WriteQuorum, plural(a.SlotsWithoutQuorum, "slot"), a.serialLine())
	if err != nil {
		return err
	}
	t := newTable("NODE", "ADDRESS", "STATE", "ALIVE", "ZONE", "WEIGHT", "SHARE", "OPS/S", "CLIENTS", "MEMORY", "DISK",
		"HINTS", "UPTIME", "VERSION")
	for i := range a.Nodes {
		n := &a.Nodes[i]
		load := [5]any{"", "", "", "", ""}
		if n.Load != nil {
			load = [5]any{
				n.Load.OpsPerSecond, n.Load.Clients, size(n.Load.MemoryBytes), size(n.Load.DiskBytes),
				span(n.Load.UptimeSeconds),
			}
		}
		hints := ""
		if n.Hints != nil {
			hints = fmt.Sprintf("%d (%s)", n.Hints.Keys, size(n.Hints.Bytes))
		}
		t.row(short(n.ID), n.Address, n.State, yesNo(n.Alive), n.Zone, n.Weight, percent(n.Share), load[0],
			load[1], load[2], load[3],
			hints, load[4], n.Version)
	}
	if err := t.write(out); err != nil {
		return err
	}
	for i := range a.Nodes {
		n := &a.Nodes[i]
		if n.Self && n.State == "removed" {
			_, err = fmt.Fprintf(out,
				"%s, the contact node, is no longer a member: it has left the cluster, or was removed from it.\n",
				short(n.ID))
		} else if n.Error != "" && n.Alive {
			_, err = fmt.Fprintf(out, "%s could not be queried: %s\n", short(n.ID), plain(n.Error))
		} else if n.Load != nil && n.Load.obstacle != "" {
			_, err = fmt.Fprintf(out, "%s rejects writes that add data: %s.\n", short(n.ID), n.Load.obstacle)
		} else if n.Load != nil && n.Load.DiskFull {
			_, err = fmt.Fprintf(out,
				"The disk of %s is nearly full, with %s left: it rejects writes that add data, but accepts deletes.\n",
				short(n.ID), size(n.Load.DiskFreeBytes))
		}
		if err == nil && n.Slow && (n.Load == nil || !n.Load.DiskFull) {
			_, err = fmt.Fprintf(out,
				"%s is slow, so others coordinate its slots. Unless it is catching up after an outage, "+
					"check its disk, processors and network.\n", short(n.ID))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// serialLine describes the serial keys, if any are in use.
func (a *statusResult) serialLine() string {
	var sentences []string
	closed := 0
	for i := range a.Nodes {
		closed = max(closed, a.Nodes[i].Closed)
		if n := &a.Nodes[i]; n.Leads > 0 {
			sentences = append(sentences, fmt.Sprintf(" %s leads %s.", short(n.ID), plural(n.Leads, "slot")))
		}
	}
	if closed > 0 {
		sentences = append(sentences, fmt.Sprintf(" %s closed until RING ACCEPT-LOSS.", plural(closed, "slot")))
	}
	if len(a.SerialKeys)+len(sentences) == 0 {
		return ""
	}
	keys := "by QUORUM SERIAL"
	if len(a.SerialKeys) > 0 {
		keys = strings.Join(a.SerialKeys, " ")
	}
	return fmt.Sprintf("Serial keys (%s): %s without a majority.%s\n",
		keys, plural(a.WithoutMajority, "slot"), strings.Join(sentences, ""))
}
