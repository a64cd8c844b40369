package region

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/throttle"
)

// checkpointInterval is how often the gateway saves its positions.
const checkpointInterval = 2 * time.Second

// gateway is the node that receives the writes of all other regions. It starts from the checkpoint, and ends when the
// topology changes, a node restarts, or another node takes over. Two at once only duplicate work.
type gateway struct {
	*Service
	t        *topology
	sources  []*source
	runs     map[ring.NodeID]causal.Time // when each node's journal started
	scanning chan struct{}               // a lock, so that a new region copies the data once

	mu       sync.Mutex // guards the sources' state
	advanced signal     // of that state
}

func (s *Service) isGateway() bool { return s.o.Peers.IsClaimant(s.o.Peers.Ring()) }

func (s *Service) runGateway() error {
	p := s.poll(question{Op: opStatus})
	if p.coverage() == Partial && len(p.answers) <= len(p.missing) {
		return p.failure()
	}
	g := &gateway{Service: s, t: s.topology.Load(), scanning: make(chan struct{}, 1)}
	if name := s.ownCluster(); g.t.cluster == "" && len(name.Value) > 0 {
		if err := s.o.Register.Apply(name); err != nil {
			return err
		}
	}
	g.runs = map[ring.NodeID]causal.Time{}
	for id, a := range p.answers {
		g.runs[id] = a.Journal.Start
	}
	saved := p.positions()
	for _, m := range g.t.others {
		g.sources = append(g.sources, g.newSource(m, saved))
	}
	ctx, cancel := context.WithCancelCause(s.o.Peers.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer cancel(nil)
	for _, from := range g.sources {
		all.Go(func() { cancel(from.run(ctx)) })
	}
	all.Go(func() { cancel(g.publish(ctx)) })
	if g.t.self.leaving {
		all.Go(func() { cancel(g.leave(ctx)) })
	}
	for throttle.Sleep(ctx, checkpointInterval) == nil {
		if err := cmp.Or(g.save(), g.announce()); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// publish tells all nodes of the progress, until this gateway is outdated.
func (g *gateway) publish(ctx context.Context) error {
	for g.isGateway() && g.topology.Load().digest == g.t.digest {
		advanced, links := g.advanced.next(), map[string]Link{}
		g.mu.Lock()
		for _, from := range g.sources {
			links[from.id] = from.status()
		}
		g.mu.Unlock()
		g.progress.update(links)
		message := encode(question{Op: opProgress, Links: links}, nil)
		for _, node := range g.o.Peers.Ring().Nodes() {
			if g.o.Peers.Speaks(string(node.ID), transport.VersionRegions) {
				g.o.Peers.Send(node.ID, peers.KindRegion, message, g.timeout())
			}
		}
		if err := throttle.Sleep(ctx, g.o.Interval/2); err != nil {
			return err
		}
		select {
		case <-advanced:
		case <-time.After(retryPause):
		case <-ctx.Done():
		}
	}
	return errors.New("the gateway or the regions have changed")
}

// save makes what has been applied durable, and then writes the positions to all nodes.
func (g *gateway) save() error {
	current := positions{}
	g.mu.Lock()
	for _, from := range g.sources {
		current[from.id] = from.position
	}
	g.mu.Unlock()
	synced := g.poll(question{Op: opSync})
	for id, a := range synced.answers {
		if g.runs[id] != a.Journal.Start {
			return fmt.Errorf("node %.8s has started, and may have lost writes", id)
		}
	}
	if synced.coverage() == Partial {
		return nil
	}
	for id, p := range current {
		if synced.coverage() < Complete { // the missing node may have lost what it had confirmed
			p.Complete = watermark{Mark: g.checkpoint.positions()[id].Complete.Mark, Gap: p.Cursor.Time}
			current[id] = p
		}
	}
	saved := g.poll(question{Op: opSave, Positions: current}).onRing().coverage() // a node may be joining
	loaded := true
	for _, from := range g.sources {
		loaded = loaded && (current[from.id].Acknowledged.Mark.Time > 0 || from.added > g.t.self.added)
		if saved == Complete {
			from.update(func() { from.link.Saved = current[from.id].Complete.Mark.Time })
		}
	}
	if loaded && g.topology.Load().loading {
		g.o.Logger.Info("this region has the data of the others, and serves clients")
		return g.o.Register.Delete(loadingSetting)
	}
	return nil
}

// announce keeps this region's addresses up to date. Those of nodes that are down stay.
func (g *gateway) announce() error {
	p, self := g.poll(question{Op: opStatus}), g.topology.Load().self
	addresses := p.addresses()
	if p.coverage() < Complete {
		addresses = slices.Compact(slices.Sorted(slices.Values(append(addresses, self.addresses...))))
	}
	if len(addresses) == 0 || slices.Equal(addresses, self.addresses) {
		return nil
	}
	return g.o.Register.Apply(setting(addressesSetting+self.id, strings.Join(addresses, " ")))
}

// leave removes this region once its nodes refuse writes, and all other regions have the earlier ones.
func (g *gateway) leave(ctx context.Context) error {
	p := g.poll(question{Op: opClock}).readable(g.t.digest)
	if err := cmp.Or(p.require(Acknowledged), throttle.Sleep(ctx, 2*g.timeout())); err != nil {
		return err
	}
	if !mutant.Breaks("region-leaves-early") {
		if err := g.AwaitRegions(ctx, 1+len(g.t.others)); err != nil {
			return err
		}
	}
	return g.markRemoved(g.t.self.id)
}
