package config

import (
	"errors"
	"math"
	"strings"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
)

// ownRows are the directives that Redis does not have.
func ownRows() []Directive {
	rows := []Directive{
		row("join", "", seeds(), func(c *Config) *[]Seed { return &c.Join },
			"Seed nodes: the client addresses of members, separated by commas. One other node is enough. Append @ "+
				"and the gossip port if it is not port+11000."),
		portRow("peer-port", peerOffset, 1, func(p *Ports) *int { return &p.Peer },
			"TCP port where other nodes send commands and replication."),
		portRow("gossip-port", gossipOffset, 1, func(p *Ports) *int { return &p.Gossip },
			"TCP and UDP port for gossip: membership and failure detection. With * or ::* in bind it accepts IPv4 "+
				"and IPv6."),
		portRow("http-port", httpOffset, 0, func(p *Ports) *int { return &p.HTTP },
			"Port of the console, /healthz, /readyz and /metrics. 0: none."),
		mutable(row("console", "yes", yesNo(), func(c *Config) *bool { return &c.Console },
			"Serves the web console on http-port. Users log in with their client credentials.")),
		portRow("cluster-port", clusterOffset, 0, func(p *Ports) *int { return &p.Cluster },
			"Port for Redis Cluster clients. 0: none."),
		row("cluster-name", "kindred", text[string]("name", checkClusterName),
			func(c *Config) *string { return &c.ClusterName },
			"Name of the cluster. Nodes with a different name are rejected."),
		row("node-id", "", text[string]("40 hexadecimal digits", checkNodeID),
			func(c *Config) *string { return &c.NodeID },
			"Id of the node. Empty: generated at the first start and stored in dir; without a dir, derived from the "+
				"address."),
		row("advertise", "", text[string]("host", checkOptionalHost), func(c *Config) *string { return &c.Advertise },
			"Host name or address at which clients and peers reach this node. Empty: derived from bind."),
		mutable(row("zone", "", text[string]("name", ring.CheckZone), func(c *Config) *string { return &c.Zone },
			"Failure domain. The replicas of a key go to distinct zones first. Changing it moves data, as RING STAGE "+
				"ZONE does.")),
		mutable(row("weight", "1", integer[int](1, 64), func(c *Config) *int { return &c.Weight },
			"Share of the data relative to other nodes; multiplies vnodes. Changing it moves data. RING STAGE WEIGHT "+
				"does not update the directive: kindred status shows the effective weight.")),
		row("vnodes", "256", integer[int](1, 4096), func(c *Config) *int { return &c.Vnodes },
			"Ring tokens per unit of weight. More tokens spread data more evenly, but make the ring slower to "+
				"compute. Must be equal on all nodes."),
		row("replicas", "3", integer[int](1, 16), func(c *Config) *int { return &c.Replicas },
			"N: the number of replicas of each key. A smaller cluster keeps one on every node. Must be equal on all "+
				"nodes."),
		mutable(row("read-quorum", "2", integer[int](1, 16), func(c *Config) *int { return &c.ReadQuorum },
			"R: how many replicas a read consults. QUORUM overrides it for a connection or a command.")),
		mutable(row("write-quorum", "2", integer[int](1, 16), func(c *Config) *int { return &c.WriteQuorum },
			"W: how many replicas must acknowledge a write before the reply. QUORUM overrides it for a connection or "+
				"a command.")),
		mutable(row("conflict-policy", "siblings", enum(ConflictSiblings, ConflictLWW),
			func(c *Config) *ConflictPolicy { return &c.ConflictPolicy },
			"siblings: concurrent values are kept until a write that has seen them. lww: only the newest is visible, "+
				"so an acknowledged write may be silently overwritten.")),
		mutable(row("cross-slot-keys", "yes", yesNo(), func(c *Config) *bool { return &c.CrossSlotKeys },
			"no: cluster clients get -CROSSSLOT for a command, transaction or script on keys of several slots, as "+
				"from a Redis Cluster.")),
		mutable(row("conflict-reply", "newest", enum(ReplyNewest, ReplyError),
			func(c *Config) *ConflictReply { return &c.ConflictReply },
			"The reply to a read of concurrent values: the newest of them, or a CONFLICT error.")),
		mutable(row("max-siblings", "100", integer[int](2, 10000), func(c *Config) *int { return &c.MaxSiblings },
			"Maximum number of siblings of a string, field or element after a write. The oldest beyond it are "+
				"dropped.")),
		serialKeysRow(),
		mutable(row("ordered-writes", "yes", yesNo(), func(c *Config) *bool { return &c.OrderedWrites },
			"yes: with a write quorum of 2 or more, a majority of the primaries agrees on the order of transactions "+
				"and of commands that read before they write. no: during a partition they may be concurrent.")),
		mutable(row("hedge-delay", "20ms", duration(time.Millisecond, time.Minute),
			func(c *Config) *time.Duration { return &c.HedgeDelay },
			"How long a read waits for a replica before it sends a hedged request to another. The delay adapts to "+
				"that replica's latency, between a tenth of and ten times this value. A write waits at least five "+
				"times as long. Must be less than request-timeout.")),
		mutable(row("slow-node-threshold", "20ms", duration(0, time.Minute),
			func(c *Config) *time.Duration { return &c.SlowNodeThreshold },
			"A node that for seconds takes longer than this to answer, and four times as long as the others, "+
				"coordinates no slots until it recovers. 0: this node reports no other as slow.")),
		mutable(row("max-inflight-commands", "4096", integer[int](0, math.MaxInt32),
			func(c *Config) *int { return &c.MaxInFlightCommands },
			"The most commands of each class that this node's clients may have in the cluster at once; fewer while "+
				"they are slow. Further ones wait, before their request-timeout starts. "+
				"Large commands count as several. 0: no limit.")),
		mutable(row("request-timeout", "2s", duration(time.Millisecond, time.Hour),
			func(c *Config) *time.Duration { return &c.RequestTimeout },
			"How long a command may wait for its quorum before it fails with NOQUORUM.")),
		row("max-clock-drift", "10s", duration(time.Second, time.Hour),
			func(c *Config) *time.Duration { return &c.MaxClockDrift },
			"How far a node's clock may be ahead of most others. A node further ahead is refused, and INFO and RING "+
				"NODES name it."),
		mutable(row("repair-rate", "8mb", memory(0, math.MaxInt64), func(c *Config) *int64 { return &c.RepairRate },
			"Bytes per second that this node spends on anti-entropy and on verifying its Merkle trees. 0 pauses "+
				"both.")),
		mutable(row("handoff-rate", "32mb", memory(0, math.MaxInt64), func(c *Config) *int64 { return &c.HandoffRate },
			"Bytes per second that this node fetches or hands off during a ring change. 0 pauses the transfer.")),
		row("standby", "no", yesNo(), func(c *Config) *bool { return &c.Standby },
			"A joining node waits until RING STAGE JOIN or RING REPLACE adds it to the ring."),
		mutable(row("auto-remove", "safe", enum(RemoveNone, RemoveSafely, RemoveMinority),
			func(c *Config) *AutoRemove { return &c.AutoRemove },
			"Removes in-memory nodes that stay down; they join again when they return. safe: only if the others have "+
				"all their writes, and room. minority: whenever most nodes are up.")),
		mutable(row("auto-remove-after", "1m", duration(time.Second, 365*24*time.Hour),
			func(c *Config) *time.Duration { return &c.AutoRemoveAfter },
			"How long an in-memory node must be down before auto-remove applies; a tenth of it while tombstones "+
				"displace keys.")),
		mutable(row("hint-max-bytes", "1gb", memory(0, math.MaxInt64),
			func(c *Config) *int64 { return &c.HintMaxBytes },
			"Maximum size of the hints that this node keeps for primaries that are down. Further hints are dropped "+
				"and left to anti-entropy.")),
		mutable(row("hint-max-age", "3h", duration(time.Second, 365*24*time.Hour),
			func(c *Config) *time.Duration { return &c.HintMaxAge },
			"Age after which a hint may be dropped. It is kept until a write quorum of other primaries has its data.")),
		mutable(row("hint-rate", "8mb", memory(0, math.MaxInt64), func(c *Config) *int64 { return &c.HintRate },
			"Bytes per second of hinted handoff to primaries that are back. A hint counts as at least 4 KB, and "+
				"handoff runs at most half of the time. 0 pauses it.")),
		hidden(row("secret", "", text[Secret]("text", nil), func(c *Config) *Secret { return &c.Secret },
			"Shared by all nodes: authenticates them to each other and encrypts their traffic. Without it, peers "+
				"must be on loopback. CONFIG GET returns it empty.")),
		hidden(row("other-secret", "", text[Secret]("text", nil), func(c *Config) *Secret { return &c.OtherSecret },
			"A second secret that is accepted from other nodes, while secret is being changed. CONFIG GET returns it "+
				"empty.")),
	}
	rows = append(rows, regionRows()...)
	for i := range rows {
		rows[i].Own = true
	}
	return rows
}

func mutable(d Directive) Directive {
	d.Mutable = true
	return d
}

func aliased(alias string, d Directive) Directive {
	d.Alias = alias
	return d
}

func sensitive(d Directive) Directive {
	d.Secret = true
	return d
}

func hidden(d Directive) Directive {
	d.Secret, d.hidden = true, true
	return d
}

// portRow is a port in [low, 65535] that defaults to port+offset.
func portRow(name string, offset int, low int64, field func(*Ports) *int, doc string) Directive {
	port := integer[int](low, maxPort)
	d := row(name, "port+"+port.format(offset), port, func(c *Config) *int { return field(&c.Ports) }, doc)
	d.unset = true
	d.text = func(c *Config) string { return port.format(c.derive(*field(&c.Ports), offset)) }
	d.short = d.text
	return d
}

// seeds is a list separated by commas, or by commas and blanks.
func seeds() kind[[]Seed] {
	return kind[[]Seed]{
		syntax: "HOST:PORT[@GOSSIP],…",
		multi:  true,
		parse:  func(words []string, _ []Seed) ([]Seed, error) { return ParseSeeds(strings.Join(words, ",")) },
		format: func(seeds []Seed) string {
			texts := make([]string, len(seeds))
			for i, s := range seeds {
				texts[i] = s.String()
			}
			return strings.Join(texts, ",")
		},
	}
}

func checkClusterName(s string) error {
	if !validName(s, 64) {
		return errors.New("argument must be 1 to 64 letters, digits, dots, hyphens and underscores")
	}
	return nil
}

func checkOptionalHost(s string) error {
	if s != "" && !validHost(s) {
		return errors.New("argument must be a host name or an IP address, without a port")
	}
	return nil
}

func checkNodeID(s string) error {
	if s != "" && (len(s) != 40 || strings.Trim(s, "0123456789abcdef") != "") {
		return errors.New("argument must be 40 lower-case hexadecimal digits")
	}
	return nil
}
