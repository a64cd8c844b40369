package region

import (
	"cmp"
	"math"
	"time"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Normally the oldest region removes what has expired. The others publish their events when they merge its deletes.

// expiryTurn is for how long a region leaves an expired key to each older one.
const expiryTurn = 5 * time.Second

// ExpiryLimit returns the Unix millisecond up to which this region enforces a key's deadlines by deleting: it is its
// turn, and every extension that another region made in time has arrived.
func (s *Service) ExpiryLimit(key object.Key) int64 {
	if !s.IsShared(key) || mutant.Breaks("region-expires-early") {
		return math.MaxInt64
	}
	t, received, wait := s.topology.Load(), int64(math.MaxInt64), time.Second
	for _, m := range t.others {
		received = min(received, s.progress.link(m.id).Watermark.Wall)
		if cmp.Or(cmp.Compare(m.added, t.self.added), cmp.Compare(m.id, t.self.id)) < 0 {
			wait += expiryTurn
		}
	}
	return received - wait.Milliseconds()
}

// expiryMerge is a merge that notes whether it removes what had expired here.
type expiryMerge struct {
	*journal.Merge
	namesFields bool
	events      []pubsub.Event
}

// watchExpiry makes a merge an expiryMerge, if this node publishes the events of its key.
func (s *Service) watchExpiry(m *journal.Merge) {
	if s.o.Events.Wants(pubsub.ExpiredEvents|pubsub.HashEvents) && s.o.Coordinates(m.Slot) {
		m.Func = &expiryMerge{Merge: m, namesFields: s.o.Events.Wants(pubsub.SubkeyChannels)}
	}
}

var absent object.Object

// Run implements engine.Func.
func (m *expiryMerge) Run(access *engine.Access) {
	before := cmp.Or(access.Raw(m.Key), &absent)
	expired, fields := access.Expired(m.Key) && !before.Tombstone(), before.Count(object.Hash)
	due := kind.NextFieldDeadline(before)
	m.Merge.Run(access)

	m.events = nil // of an earlier run
	switch after := cmp.Or(access.Raw(m.Key), &absent); {
	case expired && after.Tombstone():
		m.note(pubsub.ExpiredEvents, "expired")
	case due == object.NoDeadline || due > access.Now():
	case after.Count(object.Hash) < fields && kind.NextFieldDeadline(after) != due:
		m.note(pubsub.HashEvents, "hexpired")
		if m.namesFields {
			m.events[0].Fields = kind.FieldsExpiredBetween(before, after, access.Now())
		}
	}
}

func (m *expiryMerge) note(class pubsub.EventClass, name string) {
	m.events = append(m.events, pubsub.Event{Class: class, Name: name, Key: m.Key})
}

// publishExpiry publishes the events of a merge that has ended.
func (s *Service) publishExpiry(m *journal.Merge) {
	if watched, ok := m.Func.(*expiryMerge); ok && m.Err == nil {
		s.o.Events.PublishEvents(watched.events)
	}
}
