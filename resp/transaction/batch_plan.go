package transaction

import (
	"slices"

	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// A pipeline waits at every transaction, and again for the commands after it. A batch saves those waits, but locks all
// its keys at once. So it always takes consecutive requests of one kind, and is mixed only if it replaces several such
// batches with few plain commands between them. A batch that begins with a read needs no locks, and mixes only reads.

const (
	// MaxBatched limits the transactions of a batch, and the commands of each EXEC.
	MaxBatched = 32
	// maxBatchKeys is well below the limit of an ordered transaction.
	maxBatchKeys = 512
	// A mixed batch replaces at least minReplaced others, or minReplacedLocking if it locks keys in a cluster. Between
	// two of them it has up to maxGap keys.
	minReplaced, minReplacedLocking, maxGap = 3, 12, 8
)

// Kind says how a request runs by itself. That of an EXEC is at least the highest of its commands.
type Kind uint8

const (
	Unbatched Kind = iota // in a way that a batch cannot replace
	Plain                 // as a keyed command
	SplitRead             // like MGET, which is split by slot if it would need locks
	CrossSlot             // as a transaction
	Script                // as one with a script
)

// KindOf returns the kind of a command. spec may be nil.
func KindOf(spec *command.Spec, args [][]byte) Kind {
	if spec != nil && needsCoordinator(spec) {
		return Unbatched
	}
	return kindOf(spec, args)
}

// needsCoordinator reports whether a command replies differently on another node, which does not know how the key is
// used, and tags the IDs of new stream entries.
func needsCoordinator(spec *command.Spec) bool {
	return spec.Name == "xadd" || (spec.Parent != nil && spec.Parent.Name == "object")
}

func kindOf(spec *command.Spec, args [][]byte) Kind {
	switch {
	case spec == nil || !spec.ArityOK(len(args)) || spec.Flags&command.NoMulti != 0,
		!spec.NeedsTransaction() && !PollsStreams(spec, args):
		return Unbatched
	case spec.IsScript:
		return Script
	case runsInSlot(spec, args) && !spec.CrossesSlots(args):
		return Plain
	case spec.ReadsEachKey():
		return SplitRead
	}
	return CrossSlot
}

// PollsStreams reports whether a command is an XREAD or XREADGROUP that is sure not to block.
func PollsStreams(spec *command.Spec, args [][]byte) bool {
	return spec.Keyword == "streams" &&
		!slices.ContainsFunc(args, func(arg []byte) bool { return command.EqualFold(arg, "block") })
}

// KindOfExec returns the kind of an EXEC of some commands.
func KindOfExec(h *command.Handler, s *frontend.Session, queued [][][]byte) Kind {
	if len(queued) > MaxBatched || len(s.Watched) > 0 || h.MemoryFull() || h.Cluster.Monitor().Wanted() {
		return Unbatched
	}
	kind, stays := Unbatched, false
	for _, args := range queued {
		spec := h.Table().Find(args)
		own := kindOf(spec, args)
		if own == Unbatched {
			return Unbatched
		}
		kind, stays = max(kind, own), stays || needsCoordinator(spec)
	}
	switch crosses := h.CrossSlots(queued); {
	case crosses && h.KeepsToSlots(s), !crosses && stays:
		return Unbatched
	case crosses:
		return max(kind, CrossSlot)
	}
	return kind
}

// batchShape describes the first requests of a batch.
type batchShape struct {
	requests, keys int
	transactions   int // the requests that are not plain
	replaced       int // the unmixed batches that they would form
	gap            int // the keys since the latest of those
	lead           int // the request whose mode the transaction takes, which is blind only if all are
	writes         bool
	scripts        bool
	mixed          bool
}

// Add adds a request, or reports false if it does not fit. It is of the kind of the first unless mixes is set.
func (b *Batch) Add(r *Batched, names *mem.Strings, mixes bool) bool {
	keys, writes := r.appendKeys(b.keys, names)
	own := keys[len(b.keys):]
	serial := r.Handler.Cluster.HasSerialKey(r.Quorum, own)
	if slices.Equal(b.keys, own) { // as for the scripts of one queue
		keys = keys[:len(b.keys)]
	}
	next := b.shapeWith(r, len(own), writes)
	next.keys = len(keys)
	if next.transactions > MaxBatched || next.keys > maxBatchKeys || next.gap > maxGap ||
		(len(b.Requests) > 0 && serial != b.serial) || (next.mixed && (!mixes || next.writes != b.shape.writes)) {
		return false
	}
	b.Requests, b.keys, b.serial, b.shape = append(b.Requests, *r), keys, serial, next
	return true
}

func (b *Batch) shapeWith(r *Batched, keys int, writes bool) batchShape {
	s, previous := b.shape, Unbatched
	if s.requests > 0 {
		previous = b.Requests[s.requests-1].Kind
	}
	if r.Queued != nil || !isBlind(r.Spec()) {
		s.lead = s.requests
	}
	s.requests++
	s.writes, s.scripts = s.writes || writes, s.scripts || r.Kind == Script
	s.mixed = s.mixed || (previous != Unbatched && previous != r.Kind)
	if r.Kind == Plain || (r.Kind == SplitRead && s.writes) {
		s.gap += keys
		return s
	}
	s.transactions, s.gap = s.transactions+1, 0
	if r.Kind != previous {
		s.replaced++
	}
	return s
}

// Worthwhile reports whether the requests are faster together than apart. Further ones may yet make them so.
func (b *Batch) Worthwhile() bool {
	s, enough := &b.shape, minReplaced
	if (s.writes || b.serial) && !b.Requests[0].Handler.Cluster.Standalone() {
		enough = minReplacedLocking
	}
	return !s.mixed || (s.gap == 0 && s.replaced >= enough)
}

// Keep confirms the requests so far.
func (b *Batch) Keep() { b.kept = b.shape }

// Trim drops the requests that were added after the latest Keep.
func (b *Batch) Trim() {
	b.shape = b.kept
	b.Requests = slices.Delete(b.Requests, b.shape.requests, len(b.Requests))
	b.keys = slices.Delete(b.keys, b.shape.keys, len(b.keys))
}

// Mixed reports whether the requests are of several kinds.
func (b *Batch) Mixed() bool { return b.shape.mixed }
