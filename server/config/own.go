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
			"Members to find the cluster by: client addresses, separated by commas. One is enough. The gossip port stands "+
				"after @ where it is not port+11000."),
		portRow("peer-port", peerOffset, 1, func(p *Ports) *int { return &p.Peer },
			"TCP port where other nodes send commands and replication."),
		portRow("gossip-port", gossipOffset, 1, func(p *Ports) *int { return &p.Gossip },
			"TCP and UDP port by which nodes find each other and notice failures. With * or ::* in bind it takes IPv4 and IPv6."),
		portRow("http-port", httpOffset, 0, func(p *Ports) *int { return &p.HTTP },
			"Port of the console, /healthz, /readyz and /metrics. 0: none."),
		mutable(row("console", "yes", yesNo(), func(c *Config) *bool { return &c.Console },
			"Serves the console on http-port, with the login of clients.")),
		portRow("cluster-port", clusterOffset, 0, func(p *Ports) *int { return &p.Cluster },
			"Client port that speaks as a Redis Cluster. 0: none."),
		row("cluster-name", "kindred", text[string]("name", checkClusterName), func(c *Config) *string { return &c.ClusterName },
			"Keeps clusters apart: nodes with another name are refused."),
		row("node-id", "", text[string]("40 hexadecimal digits", checkNodeID), func(c *Config) *string { return &c.NodeID },
			"Identity of the node. Empty: drawn at the first start and kept in dir."),
		row("advertise", "", text[string]("host", checkOptionalHost), func(c *Config) *string { return &c.Advertise },
			"Host name or address under which clients and nodes reach this node. Empty: found from bind."),
		mutable(row("zone", "", text[string]("name", ring.CheckZone), func(c *Config) *string { return &c.Zone },
			"Failure domain. The replicas of a key go to distinct zones first. Another zone moves data, as RING STAGE ZONE does.")),
		mutable(row("weight", "1", integer[int](1, 64), func(c *Config) *int { return &c.Weight },
			"Share of the data relative to other nodes. It multiplies vnodes. Another weight moves data. RING STAGE WEIGHT leaves the "+
				"directive as it is: kindred status shows what holds.")),
		row("vnodes", "256", integer[int](1, 4096), func(c *Config) *int { return &c.Vnodes },
			"Ring tokens for each unit of weight. More spread data more evenly, and make the ring dearer to compute. Equal on all nodes."),
		row("replicas", "3", integer[int](1, 16), func(c *Config) *int { return &c.Replicas },
			"N: how many nodes hold each key, or all where there are fewer. Equal on all nodes."),
		mutable(row("read-quorum", "2", integer[int](1, 16), func(c *Config) *int { return &c.ReadQuorum },
			"R: how many replicas a read consults. QUORUM overrides it for a connection or a command.")),
		mutable(row("write-quorum", "2", integer[int](1, 16), func(c *Config) *int { return &c.WriteQuorum },
			"W: how many replicas confirm a write before it is answered. QUORUM overrides it for a connection or a command.")),
		mutable(row("conflict-policy", "siblings", enum(ConflictSiblings, ConflictLWW), func(c *Config) *ConflictPolicy { return &c.ConflictPolicy },
			"siblings: concurrent values are kept until a write that has seen them. lww: only the newest shows, so an acknowledged write "+
				"may be overwritten unseen.")),
		mutable(row("cross-slot-keys", "yes", yesNo(), func(c *Config) *bool { return &c.CrossSlotKeys },
			"no: cluster clients get -CROSSSLOT for a command, transaction or script on keys of several slots, as from a Redis Cluster.")),
		mutable(row("conflict-reply", "newest", enum(ReplyNewest, ReplyError), func(c *Config) *ConflictReply { return &c.ConflictReply },
			"What a read of concurrent values answers: the newest of them, or a CONFLICT error.")),
		mutable(row("max-siblings", "100", integer[int](2, 10000), func(c *Config) *int { return &c.MaxSiblings },
			"Most concurrent values that a write leaves of a string, or of a field or element. The oldest beyond them are dropped.")),
		mutable(row("hedge-delay", "20ms", duration(time.Millisecond, time.Minute), func(c *Config) *time.Duration { return &c.HedgeDelay },
			"How long a read waits for a node before it asks another too. With experience it follows that node's own latency, within a "+
				"tenth and ten times this. A write waits at least five times as long. Less than request-timeout.")),
		mutable(row("request-timeout", "2s", duration(time.Millisecond, time.Hour), func(c *Config) *time.Duration { return &c.RequestTimeout },
			"How long a command may wait for its quorum before it answers NOQUORUM.")),
		row("max-clock-drift", "10s", duration(time.Second, time.Hour), func(c *Config) *time.Duration { return &c.MaxClockDrift },
			"How far a node's clock may be ahead of most others. A node further ahead is refused, and INFO and RING NODES name it."),
		mutable(row("repair-rate", "8mb", memory(0, math.MaxInt64), func(c *Config) *int64 { return &c.RepairRate },
			"Bytes a second that this node spends on comparing and repairing replicas and on verifying its trees. 0 pauses that.")),
		mutable(row("handoff-rate", "32mb", memory(0, math.MaxInt64), func(c *Config) *int64 { return &c.HandoffRate },
			"Bytes a second of data that this node fetches or hands over when the ring changes. 0 pauses that.")),
		row("standby", "no", yesNo(), func(c *Config) *bool { return &c.Standby },
			"A node that joins waits until RING STAGE JOIN or RING REPLACE lets it take part."),
		mutable(row("hint-max-bytes", "1gb", memory(0, math.MaxInt64), func(c *Config) *int64 { return &c.HintMaxBytes },
			"Bytes of hints that this node keeps for primaries that are away. More are dropped, and left to anti-entropy.")),
		mutable(row("hint-max-age", "3h", duration(time.Second, 365*24*time.Hour), func(c *Config) *time.Duration { return &c.HintMaxAge },
			"Age from which a hint may be dropped. It is kept until as many other primaries as a write needs have what it holds.")),
		mutable(row("hint-rate", "8mb", memory(0, math.MaxInt64), func(c *Config) *int64 { return &c.HintRate },
			"Bytes of hints a second that this node sends to primaries that are back. Each counts as 4 KB at least. It sends for half of "+
				"the time at most. 0 pauses that.")),
		hidden(row("secret", "", text[Secret]("text", nil), func(c *Config) *Secret { return &c.Secret },
			"Shared by all nodes: it authenticates them to each other and encrypts all that they say. Without one a node has peers on loopback only. "+
				"CONFIG GET answers it empty.")),
	}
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

// portRow is a port of low to 65535 that is at port+offset unless given.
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
