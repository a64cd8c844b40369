package replication

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
)

// slotRanges are inclusive slot ranges of a Redis Cluster. nil means a standalone Redis, which has all keys.
type slotRanges [][2]int

func (r slotRanges) hasKey(key []byte) bool {
	if r == nil {
		return true
	}
	slot := int(object.SlotOf(key))
	return slices.ContainsFunc(r, func(part [2]int) bool { return part[0] <= slot && slot <= part[1] })
}

// common are the slots that both have. It is never nil.
func (r slotRanges) common(other slotRanges) slotRanges {
	out := slotRanges{}
	for _, a := range r {
		for _, b := range other {
			if first, last := max(a[0], b[0]), min(a[1], b[1]); first <= last {
				out = append(out, [2]int{first, last})
			}
		}
	}
	return out
}

// contains reports whether r has all slots of another master of a Redis Cluster.
func (r slotRanges) contains(other slotRanges) bool {
	return other != nil && slices.Equal(r.common(other), other)
}

// name identifies a master's progress by its first slot range, which survives a failover.
func (r slotRanges) name() string {
	if len(r) == 0 {
		return "all"
	}
	return fmt.Sprintf("%d-%d", r[0][0], r[0][1])
}

// shard is a master with its slots, and the servers that may replace it.
type shard struct {
	address string
	slots   slotRanges
	peers   []string
	id      string // in a Redis Cluster
}

func sameShard(a, b shard) bool { return a.address == b.address && slices.Equal(a.slots, b.slots) }

// mastersOf reads CLUSTER NODES: id, host:port@bus, flags, master, two times, epoch, link and ranges of slots. A master
// that has failed counts while it has slots. moving says that the node asked is importing or migrating a slot.
func mastersOf(nodes, asked string) (list []shard, moving bool, err error) {
	replicas := map[string][]string{}
	for line := range strings.Lines(nodes) {
		words := strings.Fields(line)
		if len(words) < 8 {
			continue
		}
		s := shard{address: nodeAddress(words[1], asked), id: words[0]}
		if !slices.Contains(strings.Split(words[2], ","), "master") {
			replicas[words[3]] = append(replicas[words[3]], s.address)
			continue
		}
		for _, part := range words[8:] {
			if strings.HasPrefix(part, "[") {
				moving = true
				continue
			}
			slots, ok := parseRange(part)
			if !ok {
				return nil, false, fmt.Errorf("CLUSTER NODES has %.40q for slots", part)
			}
			s.slots = append(s.slots, slots)
		}
		if s.slots != nil {
			list = append(list, s)
		}
	}
	if len(list) == 0 {
		return nil, false, errors.New("the Redis Cluster has no masters with slots")
	}
	for i, s := range list {
		list[i].peers = replicas[s.id]
	}
	slices.SortFunc(list, func(a, b shard) int { return a.slots[0][0] - b.slots[0][0] })
	return list, moving, nil
}

func parseRange(text string) (slots [2]int, ok bool) {
	first, last, isRange := strings.Cut(text, "-")
	if !isRange {
		last = first
	}
	from, err := strconv.Atoi(first)
	to, err2 := strconv.Atoi(last)
	return [2]int{from, to}, err == nil && err2 == nil
}

// nodeAddress reads host:port@bus,hostname. A node that has not met another does not know its own host.
func nodeAddress(text, asked string) string {
	text, _, _ = strings.Cut(text, "@")
	colon := strings.LastIndexByte(text, ':')
	host, port := text[:max(0, colon)], text[colon+1:]
	if host == "" {
		host, _, _ = net.SplitHostPort(asked)
	}
	return net.JoinHostPort(strings.Trim(host, "[]"), port)
}

// server is what INFO says of a Redis.
type server struct {
	address           string
	master, clustered bool
	// linkUp says that a replica is connected to its master.
	linkUp bool
	// replID names its stream, which has reached offset. Up to branch it equals the stream formerID.
	replID, formerID string
	offset, branch   int64
	// peers are its replicas and its master.
	peers []string
}

// continues reports whether the server's stream is the one named, or has branched from it.
func (s *server) continues(replID string) bool { return s.replID == replID || s.formerID == replID }

// infoFields reads the lines of INFO.
func infoFields(text string) map[string]string {
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			fields[name] = value
		}
	}
	return fields
}

// subfield is a value in a line of INFO such as ip=10.0.0.1,port=6379.
func subfield(line, name string) string {
	for part := range strings.SplitSeq(line, ",") {
		if value, ok := strings.CutPrefix(part, name+"="); ok {
			return value
		}
	}
	return ""
}

// serverOf reads INFO.
func serverOf(info, address string) (server, error) {
	f := infoFields(info)
	if _, ok := f["sentinel_masters"]; ok {
		return server{}, fmt.Errorf("%s is a Sentinel: follow its master, such as %s. A failover is followed",
			address, subfield(f["master0"], "address"))
	}
	s := server{
		address: address, master: f["role"] != "slave", clustered: f["cluster_enabled"] == "1",
		linkUp: f["master_link_status"] == "up", replID: f["master_replid"], formerID: f["master_replid2"],
	}
	s.offset, _ = strconv.ParseInt(f["master_repl_offset"], 10, 64) // 0 where it is missing
	second, _ := strconv.ParseInt(f["second_repl_offset"], 10, 64)
	s.branch = second - 1
	if !s.master {
		s.peers = append(s.peers, net.JoinHostPort(f["master_host"], f["master_port"]))
	}
	for i := 0; f["slave"+strconv.Itoa(i)] != ""; i++ {
		line := f["slave"+strconv.Itoa(i)]
		if port := subfield(line, "port"); port != "0" && port != "" {
			s.peers = append(s.peers, net.JoinHostPort(subfield(line, "ip"), port))
		}
	}
	return s, nil
}
