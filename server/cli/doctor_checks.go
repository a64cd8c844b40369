package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// checkup is the only input of the checks.
type checkup struct {
	nodes []nodeFacts
	// clock is whether this machine's clock is synchronized; nil if unknown.
	clock *bool
	// hugePages, defrag and ptesNone are the kernel's transparent huge page settings; zero values if unknown.
	hugePages, defrag string
	ptesNone          int
}

// nodeFacts is the collected state of one node.
type nodeFacts struct {
	member
	info    map[string]string
	config  map[string]string // nil if CONFIG GET is refused
	hints   []hint
	regions regionStatus
	err     error
	// ahead is how far the node's clock is ahead of this machine's.
	ahead time.Duration
	// files is the process's open file limit, and swapped its bytes in swap; 0 for remote nodes.
	files   int
	swapped int64
}

func (p *nodeFacts) number(name string) int64 { return int64(number(p.info, name)) }

// machineAhead is ahead without the node's correction of its clock.
func (p *nodeFacts) machineAhead() time.Duration {
	return p.ahead - time.Duration(p.number("clock_behind_ms"))*time.Millisecond
}

// finding is a current or imminent problem.
type finding struct {
	Check string `json:"check"`
	// Node is the id of the affected node; empty for the whole cluster.
	Node string `json:"node"`
	What string `json:"what"`
	Do   string `json:"do"`
}

// checks lists the doctor's checks in output order.
var checks = []struct {
	name string
	run  func(*checkup) []finding
}{
	{"quorum", checkQuorum}, {"serial keys", checkSerial}, {"nodes", checkNodes}, {"copies", checkCopies},
	{"versions", checkVersions}, {"directives", checkDirectives}, {"stores", checkStores},
	{"databases", checkDatabases}, {"zones", checkZones},
	{"clocks", checkClocks}, {"disk", checkDisk}, {"memory", checkMemory}, {"huge pages", checkHugePages},
	{"clients", checkClients}, {"certificates", checkCertificates},
	{"descriptors", checkDescriptors}, {"hints", checkHints}, {"tombstones", checkTombstones}, {"repair", checkRepair},
	{"regions", checkRegions},
}

// examine runs all checks.
func examine(c *checkup) (out []finding) {
	for _, check := range checks {
		for _, f := range check.run(c) {
			f.Check = check.name
			out = append(out, f)
		}
	}
	return out
}

// each runs a check on every node that responded.
func (c *checkup) each(run func(*nodeFacts) (what, do string)) (out []finding) {
	for i := range c.nodes {
		p := &c.nodes[i]
		if p.err != nil {
			continue
		}
		if what, do := run(p); what != "" {
			out = append(out, finding{Node: p.ID, What: what, Do: do})
		}
	}
	return out
}

// largest returns the maximum of a field of INFO.
func (c *checkup) largest(name string) (n int64) {
	for i := range c.nodes {
		n = max(n, c.nodes[i].number(name))
	}
	return n
}

func checkQuorum(c *checkup) []finding {
	largest := c.largest("slots_without_quorum")
	if largest == 0 {
		return nil
	}
	what := plural(int(largest), "slot") + " without a quorum of primaries: " +
		"their keys are served by fallbacks, which may miss writes, or not at all where too few nodes are left"
	return []finding{{What: what, Do: "start the nodes that are down, see kindred status"}}
}

func checkSerial(c *checkup) []finding {
	closed := c.largest("serial_slots_closed")
	if closed == 0 {
		return nil
	}
	return []finding{{
		What: "serial commands are refused in " + plural(int(closed), "slot") + " that have lost most of their stores",
		Do:   "stop the holders of locks, then run RING ACCEPT-LOSS: see Lost stores in the manual's Serial keys",
	}}
}

func checkNodes(c *checkup) (out []finding) {
	for i := range c.nodes {
		switch p := &c.nodes[i]; {
		case !p.Alive && p.Failure != "":
			out = append(out, finding{
				Node: p.ID, What: "it is down for the cluster, but seems to run: " + p.Failure,
				Do: "unless it has just stopped, check its peer-port in the firewall, advertise, and the network's MTU",
			})
		case !p.Alive:
			out = append(out, finding{
				Node: p.ID, What: "it is down, so one more failure may cost a quorum",
				Do: "start it, or remove it: kindred remove " + short(p.ID) + " -w",
			})
		case p.err != nil:
			out = append(out, finding{
				Node: p.ID, What: "it does not respond to this program: " + p.err.Error(),
				Do: "check that " + p.address() + " can be reached from here, and accepts this client",
			})
		case p.number("members_one_way") > 0:
			out = append(out, finding{
				Node: p.ID, What: plural(int(p.number("members_one_way")), "node") + " cannot connect to it",
				Do: "check its peer-port in the firewall, and advertise; its log and RING NODES name those nodes",
			})
		case p.State == "filling":
			out = append(out, finding{
				Node: p.ID, What: "it has lost its store and serves no reads, so one more failure may cost a quorum",
				Do: "stop no other node until it has its data; handoff-rate limits how fast that is",
			})
		case p.Slow:
			out = append(out, finding{
				Node: p.ID, What: "it is slow, so others coordinate its slots",
				Do: "unless it is catching up after an outage, check its disk, processors and network",
			})
		case p.number("members_tunneled") > 0:
			out = append(out, finding{
				Node: p.ID,
				What: "it reaches " + plural(int(p.number("members_tunneled")), "node") + " only through others",
				Do:   "check routes, firewalls and the MTU; its log and RING NODES name those nodes",
			})
		}
	}
	return out
}

func checkCopies(c *checkup) []finding {
	members, replicas := int64(0), c.largest("replicas")
	for i := range c.nodes {
		if state := c.nodes[i].State; state == "member" || state == "filling" {
			members++
		}
	}
	if members >= replicas || members == 1 {
		return nil // a standalone node is intentional
	}
	return []finding{{What: fmt.Sprintf(
		"there are %d nodes, and replicas is %d: each key has fewer replicas than configured", members, replicas),
		Do: "start more nodes with --join"}}
}

func checkVersions(c *checkup) []finding {
	var all []string
	for i := range c.nodes {
		if v := c.nodes[i].Version; v != "" && !slices.Contains(all, v) {
			all = append(all, v)
		}
	}
	if len(all) < 2 {
		return nil
	}
	slices.Sort(all)
	return []finding{
		{
			What: "the nodes have different versions: " + strings.Join(all, ", "),
			Do:   "finish the upgrade, one node at a time",
		},
	}
}

// unevenZones is the maximum ratio of the largest zone's weight to the smallest's.
const unevenZones = 1.5

func checkZones(c *checkup) []finding {
	weights, none, replicas := map[string]int{}, 0, 0
	for i := range c.nodes {
		p := &c.nodes[i]
		replicas = max(replicas, int(p.number("replicas")))
		if p.Zone == "" {
			none++
		}
		weights[p.Zone] += max(1, p.Weight)
	}
	if none == len(c.nodes) {
		return nil
	}
	if none > 0 {
		return []finding{
			{
				What: plural(none, "node") + " without a zone: they count as one zone together",
				Do:   "kindred stage zone NODE ZONE, then kindred commit",
			},
		}
	}
	if len(weights) < replicas {
		return []finding{{What: fmt.Sprintf("%s for %d replicas: a zone failure takes out several replicas of a key",
			plural(len(weights), "zone"), replicas),
			Do: fmt.Sprintf("spread the nodes over %d zones: kindred stage zone NODE ZONE, then kindred commit",
				replicas)}}
	}
	smallest, largest := 0, 0
	for _, w := range weights {
		if smallest == 0 || w < smallest {
			smallest = w
		}
		largest = max(largest, w)
	}
	if len(weights) == replicas && float64(largest) > unevenZones*float64(smallest) {
		return []finding{{What: fmt.Sprintf("the largest zone has weight %d, the smallest %d, and both hold a copy "+
			"of every key: nodes of the smallest fill up first", largest, smallest),
			Do: "add nodes to the smallest zone, or give its nodes more disk"}}
	}
	return nil
}

// maxClockSkew is the skew above which clocks are reported. Clocks order concurrent writes to a key.
const maxClockSkew = 500 * time.Millisecond

func checkClocks(c *checkup) []finding {
	const advice = "synchronize the clocks of all machines with NTP: timedatectl set-ntp true"
	var out []finding
	if c.clock != nil && !*c.clock {
		out = append(out,
			finding{What: "the kernel of this machine says that its clock is not synchronized", Do: advice})
	}
	first, last := -1, -1
	for i := range c.nodes {
		if c.nodes[i].err != nil {
			continue
		}
		if first < 0 || c.nodes[i].machineAhead() < c.nodes[first].machineAhead() {
			first = i
		}
		if last < 0 || c.nodes[i].machineAhead() > c.nodes[last].machineAhead() {
			last = i
		}
	}
	if first >= 0 && c.nodes[last].machineAhead()-c.nodes[first].machineAhead() > maxClockSkew {
		out = append(out, finding{Node: c.nodes[last].ID,
			What: fmt.Sprintf("its clock is %s ahead of that of %s: beyond max-clock-drift it is refused",
				(c.nodes[last].machineAhead() - c.nodes[first].machineAhead()).Round(time.Millisecond),
				short(c.nodes[first].ID)),
			Do: advice})
	}
	return out
}

func checkDisk(c *checkup) []finding {
	return c.each(func(p *nodeFacts) (string, string) {
		used, free := p.number("disk_bytes"), p.number("disk_free_bytes")
		switch {
		case p.number("disk_directory_missing") == 1:
			return "its data directory or a file in it was deleted, moved or replaced, so it rejects writes that " +
					"add data",
				"move back what its log names; if it is gone, run kindred backup before you stop the node"
		case p.number("disk_descriptors_missing") == 1:
			return "it has no free file descriptor for a checkpoint, so it rejects writes that add data",
				"raise its limit of open files with prlimit, or that of the machine"
		case p.number("disk_nearly_full") == 1:
			return "its disk is nearly full, so it rejects writes that add data", "free disk space, or delete keys"
		case free > 0 && used > 1<<30 && free < used/2:
			return fmt.Sprintf("its disk has %s free, and the store takes %s: compaction may need as much again",
				size(free), size(used)), "give it a larger disk, or add nodes"
		}
		return "", ""
	})
}

func checkMemory(c *checkup) []finding {
	return c.each(func(p *nodeFacts) (string, string) {
		used, system, limit := p.number("used_memory"), p.number("total_system_memory"), p.number("maxmemory")
		switch {
		case p.swapped > 64<<20:
			return size(p.swapped) + " of it are swapped out: commands wait for the disk",
				"give the machine more memory, or lower maxmemory"
		case system > 0 && limit > system*9/10:
			return fmt.Sprintf("maxmemory is %s of %s available: the kernel will end it first",
				size(limit), size(system)), fmt.Sprintf("CONFIG SET maxmemory %d", system*3/4)
		case system > 0 && used > system*85/100:
			return fmt.Sprintf("it uses %s of %s available",
				size(used), size(system)), "give it more memory, or set maxmemory"
		case p.info["aof_enabled"] == "0" && limit == 0:
			return "it keeps all data in memory, without a limit", "CONFIG SET maxmemory BYTES, and a maxmemory-policy"
		case limit > 0 && used > limit*95/100 && p.info["maxmemory_policy"] == "noeviction" &&
			p.info["aof_enabled"] == "0":
			return fmt.Sprintf("it uses %s of maxmemory, %s, and evicts nothing: writes are about to be refused",
				size(used), size(limit)), "raise maxmemory, or choose a maxmemory-policy"
		}
		return "", ""
	})
}

func checkHugePages(c *checkup) (out []finding) {
	const at = "/sys/kernel/mm/transparent_hugepage/"
	if c.hugePages != "never" && c.defrag == "always" {
		out = append(out, finding{
			What: "this machine stalls programs to defragment huge pages, which causes latency spikes",
			Do:   "echo defer+madvise > " + at + "defrag",
		})
	}
	if c.hugePages == "always" && c.ptesNone > 0 {
		out = append(out, finding{
			What: "this machine builds huge pages from barely used memory, which inflates the nodes' memory use",
			Do:   "echo 0 > " + at + "khugepaged/max_ptes_none",
		})
	}
	return out
}

func checkClients(c *checkup) []finding {
	return c.each(func(p *nodeFacts) (string, string) {
		if now, limit := p.number("connected_clients"), p.number("maxclients"); limit > 0 && now > limit*8/10 {
			return fmt.Sprintf("%d of %d connections are taken: further clients will be refused", now,
				limit), fmt.Sprintf("close idle ones by CONFIG SET timeout 300, or CONFIG SET maxclients %d", 2*limit)
		}
		return "", ""
	})
}

// A certificate is reported in the last fifth of its life, but no earlier than expiryWarning before its end. Automatic
// renewal usually comes before that, however short the life is.
const expiryWarning = 14 * 24 * time.Hour

func checkCertificates(c *checkup) []finding {
	const advice = "renew tls-cert-file or tls-ca-cert-file: the node reloads them without a restart"
	return c.each(func(p *nodeFacts) (string, string) {
		from, until := p.number("tls_valid_from"), p.number("tls_valid_until")
		left, end := until-p.number("server_time_usec")/1e6, time.Unix(until, 0).UTC().Format(time.RFC3339)
		switch {
		case until == 0 || left > min((until-from)/5, int64(expiryWarning.Seconds())):
			return "", ""
		case left < 0:
			return "its certificate or CA expired at " + end + ": new connections that verify it fail", advice
		}
		return "its certificate or CA expires at " + end + ", in " + span(left), advice
	})
}

// minFiles is the recommended minimum open file limit.
const minFiles = 8192

func checkDescriptors(c *checkup) []finding {
	return c.each(func(p *nodeFacts) (string, string) {
		if p.files == 0 || p.files >= minFiles {
			return "", ""
		}
		return fmt.Sprintf("it may open %d files, and clients and the store share them",
			p.files), fmt.Sprintf("LimitNOFILE=%d in its unit, or ulimit -n, and start it again", 8*minFiles)
	})
}

// oldHints is the age above which hints are reported; a restart takes less.
const oldHints = 10 * time.Minute

func checkHints(c *checkup) []finding {
	return c.each(func(p *nodeFacts) (string, string) {
		for _, h := range p.hints {
			if time.Duration(h.OldestSeconds)*time.Second > oldHints {
				return fmt.Sprintf("it keeps %s (%s) for %s, up to %s old, and they keep growing",
						plural(int(h.Keys), "hint"), size(h.Bytes), short(h.Owner), span(h.OldestSeconds)),
					"start " + short(h.Owner) + ", or remove it: kindred remove " + short(h.Owner) + " -w"
			}
		}
		if n := p.number("hints_dropped"); n > 0 {
			return plural(int(n), "hint") + " dropped for lack of space or for age",
				"when all nodes are back: kindred repair start incremental --all -w"
		}
		return "", ""
	})
}

// heldTombstones is the number of unreaped tombstones above which they are reported.
const heldTombstones = 100_000

func checkTombstones(c *checkup) []finding {
	return c.each(func(p *nodeFacts) (string, string) {
		for _, reason := range []struct{ name, what, do string }{
			{"away", "a node is down", "start that node, or remove it: kindred remove NODE -w"},
			{"hints", "hints for their slots are pending", "see kindred hints"},
			{"differs", "replicas differ", "kindred repair start full --all -w"},
		} {
			if n := p.number("repair_tombstones_held_" + reason.name); n > heldTombstones {
				return fmt.Sprintf("%d tombstones cannot be reaped because %s: they take disk space and slow down "+
					"scans", n, reason.what), reason.do
			}
		}
		return "", ""
	})
}

func checkRepair(c *checkup) []finding {
	return c.each(func(p *nodeFacts) (string, string) {
		if p.number("repair_paused") == 1 {
			return "its repair is paused, so divergent replicas are not repaired", "kindred repair resume --all"
		}
		return "", ""
	})
}
