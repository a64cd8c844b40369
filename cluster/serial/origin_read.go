package serial

import (
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/internal/mutant"
)

// originRead is a request's keys in the store of its origin. If origin and leader are a majority, and the leader has
// all that the origin has, it replaces the leader's round of reads.
type originRead struct {
	store   causal.Node
	process uint64 // see leader.dotNode
	// ballot is that of the entry which the origin had accepted before it read. So the read followed that takeover, and
	// found the changes of all earlier leaders.
	ballot   ballot
	contexts []byte // of request.allKeys; empty if the origin has not read
}

// maxOriginReads bounds the commands or keys of a request whose origin reads them.
const maxOriginReads = 1024

// readAtOrigin reads a request's keys for another node, if that can save it a round.
func (s *Service) readAtOrigin(g *group, q *request) originRead {
	if !s.ordinary || !q.readsKeys() || q.retry || q.quorum.R > 2 || len(q.commands)+len(q.keys) > maxOriginReads ||
		!g.anyPairIsQuorum() || !slices.Contains(g.Primaries, s.Self) || !s.Coordinator.CountsForReads() {
		return originRead{}
	}
	if entered := s.enter(); !entered {
		return originRead{}
	}
	defer s.leave()
	own, _ := s.registers.get(q.slots[0])
	read := originRead{store: s.Store.Node(), process: s.Peers.Process(string(s.Self)), ballot: own.accepted.ballot}
	read.contexts = make([]byte, 0, usualContext*(len(q.commands)+len(q.keys)))
	complete := s.Store.EachContext(q.allKeys, func(c causal.Context) bool {
		read.contexts = causal.AppendContext(read.contexts, c)
		return true
	})
	if !complete {
		return originRead{}
	}
	return read
}

// usualContext is the memory that is reserved for the encoding of a context.
const usualContext = 32

// countsRead reports whether an origin's read and one of the local store are a read quorum.
func (t *term) countsRead(read *originRead) bool {
	origin := t.view.nodes[read.store]
	return len(read.contexts) > 0 && (read.ballot == t.ballot || mutant.Breaks("counts-early-read")) &&
		origin != t.s.Self && t.isQuorum([]voter{{node: origin}, {node: t.s.Self}}) &&
		read.process == t.s.Peers.Process(string(origin))
}

// missesRead reports whether the origin has read something that the local store does not have. It is asked when the
// request is about to run, because an acceptor applies a batch before its leader does.
func (t *term) missesRead(p *pending) bool {
	if !p.unchecked || mutant.Breaks("ignores-origin-read") {
		return false
	}
	var theirs causal.Context
	var err error
	rest := p.read.contexts
	p.unchecked = false
	return !t.s.Coordinator.CountsForReads() || !t.s.Store.EachContext(p.allKeys, func(own causal.Context) bool {
		theirs, rest, err = causal.DecodeContext(theirs[:0], rest)
		return err == nil && own.CoversAll(theirs)
	})
}
