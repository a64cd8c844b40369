package region

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// The states of links, and of this region.
const (
	StateStreaming  = "streaming"
	StateCatchingUp = "catching-up"
	StateDown       = "down"

	StateUnlinked = "unlinked"
	StateLoading  = "loading"
	StateLinked   = "linked"
	StateLeaving  = "leaving"
	StateRemoved  = "removed"
)

// Link is the gateway's report on another region.
type Link struct {
	// Cause says why State is not StateStreaming, or else why tombstones are held back.
	State, Cause string
	// Restored means that this region has lost writes that it had confirmed to the other, or is a copy.
	Restored bool `json:",omitzero"`
	// TheirState is the state of the other region, as it was last reported.
	TheirState string
	// Percent is the progress of a scan, and TheirPercent that of one in reverse.
	Percent, TheirPercent int
	// Watermark is up to when this region has the other's acknowledged writes. Confirmed is the same in reverse.
	Watermark, Confirmed Mark
	// Saved is up to when all nodes here have all of the other's writes on disk, and refuse older messages.
	Saved causal.Time
	// Writes counts the records from its journal, and WriteBytes their size. Repaired counts the objects from its
	// stores. Bytes is the gateway's traffic for both.
	Writes, WriteBytes, Repaired, Bytes int64
}

// status returns the source's Link. gateway.mu must be held.
func (s *source) status() Link {
	l, p := s.link, &s.position
	l.State, l.Cause, l.Watermark, l.Bytes = StateStreaming, "", p.Acknowledged.Mark, s.dialer.route(s.id).bytes.Load()
	l.Percent = 100 * int(max(p.Acknowledged.Scan.Next.Slot, p.Complete.Scan.Next.Slot)) / object.Slots
	if p.Complete.stalled() {
		l.Cause = strings.TrimSuffix(p.Cause+"; "+s.obstacle, "; ")
	}
	switch {
	case s.failure != "":
		l.State, l.Cause = StateDown, s.failure
	case p.Acknowledged.stalled():
		l.State = StateCatchingUp
	}
	return l
}

// progress is a node's copy of the gateway's reports.
type progress struct {
	mu       sync.Mutex
	links    map[string]Link // by region id
	reported time.Time
	changed  signal
	// everRestored is set once a link has reported Restored. Until then, commands need not take mu.
	everRestored atomic.Bool
}

func (p *progress) restore(saved positions) {
	p.links = map[string]Link{}
	for id, position := range saved {
		confirmed := Mark{position.Remembered, before(position.Remembered, causal.Reserve).Milliseconds()}
		p.links[id] = Link{Watermark: position.Acknowledged.Mark, Confirmed: confirmed}
	}
}

func (p *progress) update(links map[string]Link) {
	p.mu.Lock()
	defer p.changed.notify()
	defer p.mu.Unlock()
	for id, l := range links {
		old := p.links[id]
		l.Watermark, l.Confirmed = later(l.Watermark, old.Watermark), later(l.Confirmed, old.Confirmed)
		l.Saved = max(l.Saved, old.Saved)
		p.links[id] = l
		if l.Restored {
			p.everRestored.Store(true)
		}
	}
	p.reported = time.Now()
}

func (p *progress) link(id string) Link {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.links[id]
	if l.State == "" || time.Since(p.reported) > silenceLimit {
		l.State, l.Cause = StateDown, "this node has no report from a gateway"
	}
	return l
}

// restored reports whether the link from one of some regions shows that this one was restored.
func (p *progress) restored(others []member) bool {
	return p.everRestored.Load() && slices.ContainsFunc(others, func(m member) bool { return p.link(m.id).Restored })
}

// Status is the state of the regions as one node sees it.
type Status struct {
	Name, State string
	// Gateway is the node that receives the other regions' writes.
	Gateway ring.NodeID
	// AtRisk bounds the age of the acknowledged writes that would be lost if this region were destroyed now.
	AtRisk time.Duration
	Others []Other
	Rules  []Rule
}

// Other is the status of another region.
type Other struct {
	Link
	Name      string
	Addresses []string
	// Lag bounds the age of its writes that have not arrived here, and Unconfirmed that of this region's writes that
	// have not arrived there. Until the first copy has ended, both count from the creation of the link.
	Lag, Unconfirmed time.Duration
}

// Status returns this node's Status.
func (s *Service) Status() Status {
	if s == nil {
		return Status{State: StateUnlinked}
	}
	t := s.topology.Load()
	out := Status{Name: cmp.Or(t.self.name, s.o.Settings().Name), State: s.state(t), Rules: t.rules}
	if !t.linked() {
		return out
	}
	out.Gateway, out.AtRisk = s.o.Peers.Claimant(s.o.Peers.Ring()), math.MaxInt64
	for _, m := range t.others {
		age := func(mark Mark) time.Duration {
			since := cmp.Or(mark.Wall, max(m.added, t.self.added).Milliseconds())
			return max(0, s.o.Store.Now().Sub(time.UnixMilli(since)))
		}
		l := s.progress.link(m.id)
		out.Others = append(out.Others, Other{l, m.name, m.addresses, age(l.Watermark), age(l.Confirmed)})
		out.AtRisk = min(out.AtRisk, age(l.Confirmed))
	}
	return out
}

func (s *Service) state(t *topology) string {
	switch {
	case t.self.removed != 0 && s.o.Settings().Name != "":
		return StateRemoved
	case !t.linked():
		return StateUnlinked
	case t.loading:
		return StateLoading
	case t.self.leaving:
		return StateLeaving
	}
	return StateLinked
}
