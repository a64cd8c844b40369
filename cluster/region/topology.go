package region

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/internal/mutant"
)

// SettingsPrefix begins the names of this package's settings in the cluster's register.
const SettingsPrefix = "region"

// Each fact has a setting of its own, so that concurrent changes in different regions do not overwrite each other.
const (
	memberSetting    = "region/member/"    // + id: the time when it was added, and its name
	addressesSetting = "region/addresses/" // + id: separated by spaces
	leavingSetting   = "region/leaving/"   // + id
	removedSetting   = "region/removed/"   // + id: the time
	placeSetting     = "region/place/"     // + pattern: a Placement
	resyncSetting    = "region/resync/"    // + a pattern that has become shared, or nothing: the time

	selfSetting     = "region-local/self/"     // this region's id
	loadingSetting  = "region-local/loading/"  // it has yet to receive the others' data
	archivedSetting = "region-local/archived/" // a continuous backup reads the journals
	clusterSetting  = "region-local/cluster/"  // the cluster-name under which it was linked
)

// The prefixes of the settings that clients change.
const userSetting, functionSetting, scriptSetting = "user/", "function/", "script/"

// The markers of configured users go with the users, so that an outdated file in any region brings none back.
var sharedPrefixes = []string{"region/", "userline/", userSetting, functionSetting, scriptSetting}

// MaxRegions is the most regions that can be linked.
const MaxRegions = 8

// member is a region. Its id is random, so that a cluster that is created again under the same name is another one.
type member struct {
	id, name       string
	added, removed causal.Time
	leaving        bool
	addresses      []string
}

// Placement says where a key lives: Shared, Local, or "home " and the name of a region.
type Placement string

// The placements without a region.
const (
	Shared Placement = "shared"
	Local  Placement = "local"
)

// HomeIn returns the placement of keys that live in one region.
func HomeIn(region string) Placement { return Placement("home " + region) }

// home returns the name of the region, or "".
func (p Placement) home() string {
	_, name, _ := strings.Cut(string(p), " ")
	return name
}

// Rule places the keys that match a glob pattern.
type Rule struct {
	Pattern   string
	Placement Placement
}

// RuleOf returns the rule that a setting holds, if it holds one. Backups leave out this package's other settings.
func RuleOf(name string, value []byte) (Rule, bool) {
	pattern, ok := strings.CutPrefix(name, placeSetting)
	return Rule{pattern, Placement(value)}, ok
}

// rules are sorted by precedence: the longest pattern first.
type rules []Rule

func (all rules) with(r Rule) rules {
	all = append(slices.DeleteFunc(slices.Clone(all), func(old Rule) bool { return old.Pattern == r.Pattern }), r)
	slices.SortFunc(all, func(a, b Rule) int {
		return cmp.Or(len(b.Pattern)-len(a.Pattern), strings.Compare(a.Pattern, b.Pattern))
	})
	return all
}

func (all rules) of(name string) Placement {
	for _, r := range all {
		if r.Pattern == name || glob.Match(r.Pattern, name) {
			return r.Placement
		}
	}
	return Shared
}

// topology is the regions and the placement of keys. It is immutable.
type topology struct {
	self              member
	others, removed   []member // oldest first
	cluster           string   // empty if an earlier release has linked it, until a gateway has started
	rules             rules
	resyncs           []causal.Time
	loading, archived bool
	// digest covers everything that regions must agree on before they scan or reap.
	digest uint64
}

func parseTopology(settings []metadata.Setting) *topology {
	t, values := &topology{}, map[string]string{}
	for _, s := range settings {
		values[s.Name] = string(s.Value)
		if strings.HasPrefix(s.Name, "region/") && !strings.HasPrefix(s.Name, addressesSetting) {
			t.digest = xxh3.HashSeed(s.Value, xxh3.HashStringSeed(s.Name, t.digest))
		}
	}
	t.self.id, t.cluster = values[selfSetting], values[clusterSetting]
	t.loading, t.archived = values[loadingSetting] != "", values[archivedSetting] != ""
	for _, s := range settings {
		if rule, ok := RuleOf(s.Name, s.Value); ok {
			t.rules = t.rules.with(rule)
		}
		if strings.HasPrefix(s.Name, resyncSetting) {
			t.resyncs = append(t.resyncs, parseTime(string(s.Value)))
		}
		if id, ok := strings.CutPrefix(s.Name, memberSetting); ok && t.self.id != "" {
			added, name, _ := strings.Cut(string(s.Value), " ")
			t.add(member{
				id: id, name: name, added: parseTime(added), removed: parseTime(values[removedSetting+id]),
				leaving: values[leavingSetting+id] != "", addresses: strings.Fields(values[addressesSetting+id]),
			})
		}
	}
	slices.SortStableFunc(t.others, func(a, b member) int { return cmp.Compare(a.added, b.added) })
	return t
}

func (t *topology) add(m member) {
	switch {
	case m.id == t.self.id:
		t.self = m
	case m.removed != 0:
		t.removed = append(t.removed, m)
	default:
		t.others = append(t.others, m)
	}
}

func parseTime(text string) causal.Time {
	n, _ := strconv.ParseUint(text, 10, 64)
	return causal.Time(n)
}

func setting(name string, value any) metadata.Change {
	return metadata.Change{Name: name, Value: fmt.Append(nil, value)}
}

func (m member) settings() []metadata.Change {
	return []metadata.Change{
		setting(memberSetting+m.id, fmt.Sprintf("%d %s", m.added, m.name)),
		setting(addressesSetting+m.id, strings.Join(m.addresses, " ")),
	}
}

func (t *topology) linked() bool { return len(t.others) > 0 && t.self.removed == 0 }

func (t *topology) isShared(key object.Key) bool { return t.rules.of(key.Name) == Shared }

// other returns another region that has not been removed, by its id or its name.
func (t *topology) other(region string) (member, bool) { return find(t.others, region) }

func find(members []member, region string) (member, bool) {
	for _, m := range members {
		if m.id == region || m.name == region {
			return m, true
		}
	}
	return member{}, false
}

// rescans returns the events for which a region's stores must be scanned again. After a removal, the region may have
// writes of the removed one that never arrived here. A resync copies everything, so clients do not wait for it, but a
// region that is leaving does.
func (t *topology) rescans(of member, saved positions) (all []rescan) {
	for _, at := range t.resyncs {
		if at <= of.added {
			continue
		}
		event, cause := fmt.Sprint(at), "all shared keys are copied again"
		all = append(all, rescan{event, cause, Complete, 0})
		if of.leaving {
			all = append(all, rescan{event, cause, Acknowledged, 0})
		}
	}
	for _, m := range t.removed {
		if m.removed > of.added && !mutant.Breaks("region-forgets-removed") {
			p, cause := saved[m.id], "it may have writes of the removed region "+m.name
			since := max(p.Complete.Mark.Time, m.added)
			if t.missedRescan(m, &p) {
				since = 0
			}
			all = append(all, rescan{m.id, cause, Complete, since},
				rescan{m.id, cause, Acknowledged, max(p.Acknowledged.Mark.Time, m.added)})
		}
	}
	return all
}

// missedRescan reports whether a rescan of a removed region was never completed. Its watermarks then do not bound the
// age of what it may have passed to others only.
func (t *topology) missedRescan(of member, p *position) bool {
	missed := func(event string, at causal.Time) bool { return at > of.added && !slices.Contains(p.Rescanned, event) }
	return slices.ContainsFunc(t.resyncs, func(at causal.Time) bool { return missed(fmt.Sprint(at), at) }) ||
		slices.ContainsFunc(t.removed, func(m member) bool { return m.id != of.id && missed(m.id, m.removed) })
}
