package kind

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/internal/wire"
)

// The first byte of a member's version distinguishes an assigned score from a sum. Next is the score of this version
// alone, and then the state needed to merge it with others:
//
//	'=' score (8), settled totals
//	'+' score (8), base: 0, or 1, dot (24) and score (8); number of settled totals (uvarint),
//	    settled totals, running totals
const (
	scoreSet     = '='
	scoreCounted = '+'
	scoreEnd     = 1 + 8
)

// scoreState is the decoded state of a sorted set member: the last assigned score (the base), and each actor's
// increments since. A merge takes the newest base, each actor's latest total, and the union of the settled totals.
type scoreState struct {
	hasBase bool
	base    float64
	baseDot causal.Dot
	settled totals // the running totals that assignments have superseded
	running totals
}

// scoreStateOf joins the versions of a member.
func scoreStateOf(versions []causal.Version) scoreState {
	var s scoreState
	for i := range versions {
		if one, ok := readScoreState(&versions[i]); ok {
			s = s.join(one)
		}
	}
	return s
}

func (s scoreState) join(o scoreState) scoreState {
	if o.hasBase && (!s.hasBase || s.baseDot.Compare(o.baseDot) < 0) {
		s.hasBase, s.base, s.baseDot = true, o.base, o.baseDot
	}
	s.settled, s.running = s.settled.join(o.settled), s.running.join(o.running)
	return s
}

// score returns the base plus all unsettled increments. The sum is exact, and rounded once.
func (s *scoreState) score() float64 {
	if math.IsInf(s.base, 0) {
		return s.base
	}
	sum := s.sum()
	return sum.float64()
}

func (s *scoreState) sum() dyadic {
	sum := dyadicOf(s.base)
	for _, t := range s.running {
		switch i, ok := s.settled.find(t); {
		case !ok:
			sum = sum.plus(t.sum)
		case s.settled[i].at < t.at:
			sum = sum.plus(t.sum.minus(s.settled[i].sum))
		}
	}
	return sum
}

// set returns the state after assigning a score, which settles all totals. own is the epoch of the total that the dot's
// actor continues, or 0 if it must start a new one.
func (s *scoreState) set(score float64, dot causal.Dot, own causal.Time) scoreState {
	settled := s.settled.join(s.running)
	if own != 0 {
		settled = settled.join(totals{s.ownTotal(dot, own)})
	}
	return scoreState{hasBase: true, base: score, baseDot: dot, settled: settled.latest(maxSettled)}
}

// count returns the state after an increment that results in score. own is as in set.
func (s *scoreState) count(score float64, dot causal.Dot, own causal.Time) scoreState {
	if own == 0 {
		own = dot.Time
	}
	total := s.ownTotal(dot, own)
	total.sum = total.sum.plus(dyadicOf(score).minus(s.sum()))
	out := *s
	out.running = s.unsettled().join(totals{total})
	return out
}

// ownTotal returns the total of the dot's actor in an epoch, as of the dot.
func (s *scoreState) ownTotal(dot causal.Dot, epoch causal.Time) total {
	own := total{actor: dot.Actor, epoch: epoch, at: dot.Time}
	seen := s.settled.join(s.running)
	if i, ok := seen.find(own); ok {
		own.sum = seen[i].sum
	}
	return own
}

// ownEpoch returns the epoch whose total an actor continues: the one in which its own version has a total as of that
// version's write. If there is none, the version was overwritten by others or removed, and increments that they had not
// seen may reappear.
func ownEpoch(versions []causal.Version, actor causal.Actor) causal.Time {
	for i := range versions {
		v := &versions[i]
		if v.Dot.Actor != actor {
			continue
		}
		s, _ := readScoreState(v)
		for _, list := range []totals{s.running, s.settled} {
			for _, t := range list {
				if t.actor == actor && t.at == v.Dot.Time {
					return t.epoch
				}
			}
		}
	}
	return 0
}

// unsettled returns the running totals that still contribute to the score.
func (s *scoreState) unsettled() (out totals) {
	for _, t := range s.running {
		if i, ok := s.settled.find(t); !ok || s.settled[i].at < t.at {
			out = append(out, t)
		}
	}
	return out
}

// payload encodes s, whose visible score is score.
func (s *scoreState) payload(score float64) []byte {
	if len(s.running) == 0 {
		b := appendScore(append(make([]byte, 0, scoreEnd), scoreSet), score)
		return s.settled.append(b)
	}
	b := appendScore(append(make([]byte, 0, 64), scoreCounted), score)
	if s.hasBase {
		b = appendScore(causal.AppendDot(append(b, 1), s.baseDot), s.base)
	} else {
		b = append(b, 0)
	}
	b = binary.AppendUvarint(b, uint64(len(s.settled)))
	return s.running.append(s.settled.append(b))
}

func appendScore(b []byte, score float64) []byte {
	return binary.BigEndian.AppendUint64(b, math.Float64bits(score))
}

func scoreAt(b []byte) float64 { return math.Float64frombits(binary.BigEndian.Uint64(b)) }

// readScoreState decodes a version. It reports false if the payload is malformed.
func readScoreState(v *causal.Version) (s scoreState, ok bool) {
	r := wire.NewReader(v.Payload)
	switch kind, score := r.Byte(), math.Float64frombits(r.Uint64()); kind {
	case scoreSet:
		s.hasBase, s.base, s.baseDot, s.settled = true, score, v.Dot, readTotals(&r, math.MaxInt)
	case scoreCounted:
		if s.hasBase = r.Byte() == 1; s.hasBase {
			s.baseDot, s.base = causal.ReadDot(&r), math.Float64frombits(r.Uint64())
		}
		s.settled = readTotals(&r, r.Count(totalSize))
		s.running = readTotals(&r, math.MaxInt)
	default:
		r.Fail()
	}
	return s, !r.Failed()
}

// total is the sum of one actor's increments to a member in one epoch, as of one of its writes.
type total struct {
	actor causal.Actor
	epoch causal.Time
	at    causal.Time
	sum   dyadic
}

// totals are in the order of actor and epoch, one for each.
type totals []total

func (t total) compare(o total) int {
	if c := t.actor.Compare(o.actor); c != 0 {
		return c
	}
	return cmp.Compare(t.epoch, o.epoch)
}

func (t totals) find(o total) (int, bool) { return slices.BinarySearchFunc(t, o, total.compare) }

// join merges two lists, keeping the later total for each actor and epoch. It modifies neither.
func (t totals) join(o totals) totals {
	if len(t) == 0 {
		return o
	}
	if len(o) == 0 {
		return t
	}
	out := slices.Clone(t)
	for _, more := range o {
		i, ok := out.find(more)
		switch {
		case !ok:
			out = slices.Insert(out, i, more)
		case out[i].at < more.at:
			out[i] = more
		}
	}
	return out
}

// latest drops the oldest totals beyond n.
func (t totals) latest(n int) totals {
	if len(t) <= n {
		return t
	}
	out := slices.Clone(t)
	slices.SortFunc(out, func(a, b total) int { return cmp.Or(cmp.Compare(b.at, a.at), a.compare(b)) })
	out = out[:n]
	slices.SortFunc(out, total.compare)
	return out
}

const totalSize = causal.DotSize + 8

// append writes for each total: node, birth, epoch, time of the write (8 bytes each), length of the sum (uvarint), sum.
func (t totals) append(b []byte) []byte {
	var sum []byte
	for _, one := range t {
		b = causal.AppendDot(b, causal.Dot{Actor: one.actor, Time: one.epoch})
		sum = appendDyadic(sum[:0], one.sum)
		b = wire.AppendBytes(binary.BigEndian.AppendUint64(b, uint64(one.at)), sum)
	}
	return b
}

// readTotals reads at most n totals, up to the end of r.
func readTotals(r *wire.Reader, n int) (t totals) {
	for ; n > 0 && r.Len() > 0; n-- {
		began := causal.ReadDot(r)
		one, ok := total{actor: began.Actor, epoch: began.Time, at: causal.Time(r.Uint64())}, false
		if one.sum, ok = decodeDyadic(r.Bytes()); !ok || len(t) > 0 && t[len(t)-1].compare(one) >= 0 {
			r.Fail()
			return nil
		}
		t = append(t, one)
	}
	return t
}
