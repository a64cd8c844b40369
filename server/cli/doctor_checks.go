package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// checkup is all that the doctor knows. The checks look at nothing else.
type checkup struct {
	nodes []patient
	// clock says whether the kernel of this machine takes its clock for right; nil where that is not known.
	clock *bool
	// hugePages, defrag and ptesNone are what the kernel does with huge pages: the chosen words, and a number. Empty and 0 where that is not known.
	hugePages, defrag string
	ptesNone          int
}

// patient is one node.
type patient struct {
	member
	info  map[string]string
	hints []hint
	err   error
	// ahead is by how much the node's clock is ahead of this machine's.
	ahead time.Duration
	// files is how many files the process may open, and swapped how many bytes of it are on disk; 0 for nodes on other machines.
	files   int
	swapped int64
}

func (p *patient) number(name string) int64 { return int64(number(p.info, name)) }

// finding is something that hurts, or will.
type finding struct {
	Check string `json:"check"`
	// Node is the id of the node that it is about, empty for all.
	Node string `json:"node"`
	What string `json:"what"`
	Do   string `json:"do"`
}

// checks are what the doctor looks at, in the order in which it tells of them.
var checks = []struct {
	name string
	look func(*checkup) []finding
}{
	{"quorum", checkQuorum}, {"nodes", checkNodes}, {"copies", checkCopies}, {"versions", checkVersions}, {"zones", checkZones},
	{"clocks", checkClocks}, {"disk", checkDisk}, {"memory", checkMemory}, {"huge pages", checkHugePages}, {"clients", checkClients},
	{"descriptors", checkDescriptors}, {"hints", checkHints}, {"tombstones", checkTombstones}, {"repair", checkRepair},
}

// examine makes all checks.
func examine(c *checkup) (out []finding) {
	for _, check := range checks {
		for _, f := range check.look(c) {
			f.Check = check.name
			out = append(out, f)
		}
	}
	return out
}

// each looks at every node that has answered.
func (c *checkup) each(look func(*patient) (what, do string)) (out []finding) {
	for i := range c.nodes {
		p := &c.nodes[i]
		if p.err != nil {
			continue
		}
		if what, do := look(p); what != "" {
			out = append(out, finding{Node: p.ID, What: what, Do: do})
		}
	}
	return out
}

func checkQuorum(c *checkup) []finding {
	most := int64(0)
	for i := range c.nodes {
		most = max(most, c.nodes[i].number("slots_without_quorum"))
	}
	if most == 0 {
		return nil
	}
	what := plural(int(most), "slot") + " without a quorum of primaries: " +
		"their keys are served by fallbacks, which may miss writes, or not at all where too few nodes are left"
	return []finding{{What: what, Do: "start the nodes that are away, see kindred status"}}
}

func checkNodes(c *checkup) (out []finding) {
	for i := range c.nodes {
		switch p := &c.nodes[i]; {
		case !p.Alive:
			out = append(out, finding{Node: p.ID, What: "it is away, so one more failure may cost a quorum", Do: "start it, or for good: kindred remove " + short(p.ID) + " -w"})
		case p.err != nil:
			out = append(out, finding{Node: p.ID, What: "it does not answer this program: " + p.err.Error(), Do: "see that " + p.address() + " can be reached from here"})
		}
	}
	return out
}

func checkCopies(c *checkup) []finding {
	var members, replicas int64
	for i := range c.nodes {
		if c.nodes[i].State == "member" {
			members++
		}
		replicas = max(replicas, c.nodes[i].number("replicas"))
	}
	if members >= replicas || members == 1 {
		return nil // the operator of one node knows
	}
	return []finding{{What: fmt.Sprintf("there are %d nodes, and replicas is %d: each key has fewer copies than it is to have", members, replicas),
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
	return []finding{{What: "the nodes have different versions: " + strings.Join(all, ", "), Do: "finish the upgrade, one node at a time"}}
}

// unevenZones is by how much the largest zone may be larger than the smallest.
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
		return []finding{{What: plural(none, "node") + " of several have no zone, and count as one together", Do: "kindred stage zone NODE ZONE, then kindred commit"}}
	}
	if len(weights) < replicas {
		return []finding{{What: fmt.Sprintf("%s for %d copies: a zone that fails takes several copies of a key along", plural(len(weights), "zone"), replicas),
			Do: fmt.Sprintf("spread the nodes over %d zones: kindred stage zone NODE ZONE, then kindred commit", replicas)}}
	}
	least, most := 0, 0
	for _, w := range weights {
		if least == 0 || w < least {
			least = w
		}
		most = max(most, w)
	}
	if len(weights) == replicas && float64(most) > unevenZones*float64(least) {
		return []finding{{What: fmt.Sprintf("the largest zone has weight %d, the smallest %d, and both hold a copy of every key: nodes of the smallest fill up first", most, least),
			Do: "add nodes to the smallest zone, or give its nodes more disk"}}
	}
	return nil
}

// clockApart is from where on clocks are told of. Writes of one key are ordered by them where nodes do not know of each other.
const clockApart = 500 * time.Millisecond

func checkClocks(c *checkup) []finding {
	const mend = "have NTP keep the clocks of all machines: timedatectl set-ntp true"
	var out []finding
	if c.clock != nil && !*c.clock {
		out = append(out, finding{What: "the kernel of this machine says that its clock is not synchronized", Do: mend})
	}
	first, last := -1, -1
	for i := range c.nodes {
		if c.nodes[i].err != nil {
			continue
		}
		if first < 0 || c.nodes[i].ahead < c.nodes[first].ahead {
			first = i
		}
		if last < 0 || c.nodes[i].ahead > c.nodes[last].ahead {
			last = i
		}
	}
	if first >= 0 && c.nodes[last].ahead-c.nodes[first].ahead > clockApart {
		out = append(out, finding{Node: c.nodes[last].ID, What: fmt.Sprintf("its clock is %s ahead of that of %s: beyond max-clock-drift it is refused",
			(c.nodes[last].ahead - c.nodes[first].ahead).Round(time.Millisecond), short(c.nodes[first].ID)), Do: mend})
	}
	return out
}

func checkDisk(c *checkup) []finding {
	return c.each(func(p *patient) (string, string) {
		used, free := p.number("disk_bytes"), p.number("disk_free_bytes")
		switch {
		case p.number("disk_nearly_full") == 1:
			return "its disk is nearly full, so it refuses what adds data", "make room on the disk, or delete keys"
		case free > 0 && used > 1<<30 && free < used/2:
			return fmt.Sprintf("its disk has %s free, and the store takes %s: merging its files may need as much again", size(free), size(used)), "give it a larger disk, or add nodes"
		}
		return "", ""
	})
}

func checkMemory(c *checkup) []finding {
	return c.each(func(p *patient) (string, string) {
		used, system, most := p.number("used_memory"), p.number("total_system_memory"), p.number("maxmemory")
		switch {
		case p.swapped > 64<<20:
			return size(p.swapped) + " of it are swapped out: commands wait for the disk", "give the machine more memory, or lower maxmemory"
		case system > 0 && most > system*9/10:
			return fmt.Sprintf("maxmemory is %s of %s that it may have: the kernel will end it first", size(most), size(system)), fmt.Sprintf("CONFIG SET maxmemory %d", system*3/4)
		case system > 0 && used > system*85/100:
			return fmt.Sprintf("it uses %s of %s that it may have", size(used), size(system)), "give it more memory, or set maxmemory"
		case p.info["aof_enabled"] == "0" && most == 0:
			return "it keeps all in memory, and nothing bounds that", "CONFIG SET maxmemory BYTES, and a maxmemory-policy"
		case most > 0 && used > most*95/100 && p.info["maxmemory_policy"] == "noeviction" && p.info["aof_enabled"] == "0":
			return fmt.Sprintf("it uses %s of maxmemory, %s, and evicts nothing: writes are about to be refused", size(used), size(most)), "raise maxmemory, or choose a maxmemory-policy"
		}
		return "", ""
	})
}

func checkHugePages(c *checkup) (out []finding) {
	const at = "/sys/kernel/mm/transparent_hugepage/"
	if c.hugePages != "never" && c.defrag == "always" {
		out = append(out, finding{What: "this machine stops programs to make huge pages: commands take long now and then", Do: "echo defer+madvise > " + at + "defrag"})
	}
	if c.hugePages == "always" && c.ptesNone > 0 {
		out = append(out, finding{What: "this machine makes huge pages of memory that is hardly used: nodes take more than they need", Do: "echo 0 > " + at + "khugepaged/max_ptes_none"})
	}
	return out
}

func checkClients(c *checkup) []finding {
	return c.each(func(p *patient) (string, string) {
		if now, most := p.number("connected_clients"), p.number("maxclients"); most > 0 && now > most*8/10 {
			return fmt.Sprintf("%d of %d connections are taken: further clients will be refused", now, most), fmt.Sprintf("close idle ones by CONFIG SET timeout 300, or CONFIG SET maxclients %d", 2*most)
		}
		return "", ""
	})
}

// fewFiles is how many files a node should be able to open.
const fewFiles = 8192

func checkDescriptors(c *checkup) []finding {
	return c.each(func(p *patient) (string, string) {
		if p.files == 0 || p.files >= fewFiles {
			return "", ""
		}
		return fmt.Sprintf("it may open %d files, and clients and the store share them", p.files), fmt.Sprintf("LimitNOFILE=%d in its unit, or ulimit -n, and start it again", 8*fewFiles)
	})
}

// oldHints is the age from which on hints are told of: a restart takes less.
const oldHints = 10 * time.Minute

func checkHints(c *checkup) []finding {
	return c.each(func(p *patient) (string, string) {
		for _, h := range p.hints {
			if time.Duration(h.OldestSeconds)*time.Second > oldHints {
				return fmt.Sprintf("it keeps %s (%s) for %s, the oldest since %s, and that grows", plural(int(h.Keys), "hint"), size(h.Bytes), short(h.Owner), span(h.OldestSeconds)),
					"start " + short(h.Owner) + ", or for good: kindred remove " + short(h.Owner) + " -w"
			}
		}
		if n := p.number("hints_dropped"); n > 0 {
			return plural(int(n), "hint") + " had no room or grew too old", "when all nodes are back: kindred repair start incremental --all -w"
		}
		return "", ""
	})
}

// heldTombstones is how many marks of removed keys may wait.
const heldTombstones = 100_000

func checkTombstones(c *checkup) []finding {
	return c.each(func(p *patient) (string, string) {
		for _, reason := range []struct{ name, what, do string }{
			{"away", "a node is away", "start that node, or for good: kindred remove NODE -w"},
			{"hints", "hints of their slots are kept", "see kindred hints"},
			{"differs", "replicas differ", "kindred repair start full --all -w"},
		} {
			if n := p.number("repair_tombstones_held_" + reason.name); n > heldTombstones {
				return fmt.Sprintf("%d marks of removed keys cannot go, since %s: they take disk, and scans read them", n, reason.what), reason.do
			}
		}
		return "", ""
	})
}

func checkRepair(c *checkup) []finding {
	return c.each(func(p *patient) (string, string) {
		if p.number("repair_paused") == 1 {
			return "its repair is paused, so replicas that have come apart stay so", "kindred repair resume --all"
		}
		return "", ""
	})
}
