package kind

import (
	"encoding/binary"
	"math"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// A member of a sorted set is a cell. Each version holds the member's whole state: the assigned score, and the
// increments since then by actor. Every write, even an increment, therefore supersedes all local versions, and a
// version that survives a concurrent removal carries the whole score.

// Score returns the score of a member of a sorted set, or false if it is missing. A nil object is a missing key.
func Score(o *object.Object, member []byte) (float64, bool) {
	c := elementCell(o, object.ZSet, member)
	if c == nil {
		return 0, false
	}
	return scoreOf(c.Versions), true
}

// ScoreIn is Score within an edit.
func ScoreIn(e *object.Edit, member []byte) (float64, bool) {
	c := e.Cell(editedName(e, object.ZSet, member))
	if c == nil {
		return 0, false
	}
	return scoreOf(c.Versions), true
}

// Score returns the score of an element that is a member of a sorted set.
func (el *Element) Score() float64 { return scoreOf(el.cell.Versions) }

// scoreOf returns the score that the versions of a member show.
func scoreOf(versions []causal.Version) float64 {
	if len(versions) == 1 {
		return scoreIn(versions[0].Payload)
	}
	s := scoreStateOf(versions)
	return s.score()
}

// scoreIn returns the score that a single version shows.
func scoreIn(payload []byte) float64 {
	if len(payload) < scoreEnd {
		return 0
	}
	return scoreAt(payload[1:])
}

func isScoreSet(v *causal.Version) bool { return len(v.Payload) > 0 && v.Payload[0] == scoreSet }

// SetScore sets a member's score, superseding all its local versions, and reports whether the member is new. The score
// must be a number; -0 is 0.
func SetScore(e *object.Edit, member []byte, score float64) bool {
	name := editedName(e, object.ZSet, member)
	score += 0
	c := e.Cell(name)
	if c == nil || (len(c.Versions) == 1 && len(c.Versions[0].Payload) == scoreEnd) {
		e.Put(name, appendScore(append(e.Buffer(scoreEnd), scoreSet), score)) // there are no totals to settle
		return c == nil
	}
	s := beginScore(e, c, member)
	s.set(score, e.Dot())
	e.Put(name, s.payload(e, score))
	s.noteWriter(e, member)
	return false
}

// AddToScore adds to a member's score, which is 0 if it is missing, and returns the new score and whether the member is
// new. The sum must not be NaN. It is stored as an assignment if it is infinite.
func AddToScore(e *object.Edit, member []byte, delta float64) (score float64, added bool) {
	name := editedName(e, object.ZSet, member)
	c := e.Cell(name)
	s := beginScore(e, c, member)
	score = s.score() + delta
	s.foldOldest()
	if math.IsInf(score, 0) || math.IsInf(s.base, 0) {
		return score, SetScore(e, member, score)
	}
	s.count(score, e.Dot())
	e.Put(name, s.payload(e, score))
	s.noteWriter(e, member)
	return score, c == nil
}

// HasScored reports whether a sorted set has a member.
func HasScored(o *object.Object, member []byte) bool { return has(o, object.ZSet, member) }

// RemoveScored removes a member from a sorted set and reports whether it existed.
func RemoveScored(e *object.Edit, member []byte) bool {
	name := editedName(e, object.ZSet, member)
	if e.Cell(name) == nil {
		return false
	}
	e.Remove(name)
	if e.HasAttributes(object.ZSet) {
		e.RemoveIfLive(writersName(member))
	}
	return true
}

// RemoveBySortKey removes members that exist, given their sort keys.
func RemoveBySortKey(e *object.Edit, members []SortKey) {
	e.Expect(len(members))
	writers := e.HasAttributes(object.ZSet)
	for _, s := range members {
		e.Remove(editedName(e, object.ZSet, []byte(s.Member())))
		if writers {
			e.RemoveIfLive(writersName([]byte(s.Member())))
		}
	}
}

// A sort key of a sorted set is 8 bytes of the score, then the member.
const sortKeyScoreSize = 8

// ScoreKey maps a score to an integer, preserving order. -0 equals 0.
func ScoreKey(score float64) uint64 {
	bits := math.Float64bits(score + 0)
	if bits>>63 != 0 {
		return ^bits
	}
	return bits | 1<<63
}

// ScoreSortKey returns the sort key of a member with a score. The empty member sorts first within its score.
func ScoreSortKey(score float64, member string) SortKey {
	return SortKey(text(appendScoreSortKey(make([]byte, 0, sortKeyScoreSize+len(member)), score, member)))
}

func appendScoreSortKey(b []byte, score float64, member string) []byte {
	return append(binary.BigEndian.AppendUint64(b, ScoreKey(score)), member...)
}

// Score returns the score in a sorted set's sort key.
func (s SortKey) Score() float64 {
	key := binary.BigEndian.Uint64([]byte(s[:sortKeyScoreSize]))
	if key>>63 == 0 {
		return math.Float64frombits(^key)
	}
	return math.Float64frombits(key &^ (1 << 63))
}

// Member returns the member in a sorted set's sort key.
func (s SortKey) Member() string { return string(s[sortKeyScoreSize:]) }
