package journal

import (
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// A node's journal is lost with the node. During a continuous backup each node therefore keeps a second one, the
// replica journal, with the changes that it accepts from other nodes. It may be nil.

// AddObject adds an object that a replica accepts. It does not retain it.
func (j *Journal) AddObject(key object.Key, o *object.Object) {
	if j.On() {
		j.Add(Received, []Change{{Key: key, Encoding: object.Append(nil, o)}})
	}
}

// AddDelta adds a delta that a replica accepts on top of base, which may be nil. It retains the encoding.
func (j *Journal) AddDelta(key object.Key, base *object.Object, d *object.Delta, encoding []byte) {
	if !j.On() {
		return
	}
	if base == nil || !base.Tombstone() {
		j.Add(Received, []Change{{Key: key, Form: Delta, Encoding: encoding}})
	} else if o, ok := object.Apply(base, d); ok { // a backup may lack the tombstone
		j.AddObject(key, o)
	}
}

// WriteTime returns when the record's changes were made, which precedes Time if it was added late. It is the earliest
// of their times, because a write that builds on one of the changes has seen only that change's.
func (r *Record) WriteTime() causal.Time {
	earliest := r.Changes[0].newest()
	for i := 1; i < len(r.Changes); i++ {
		earliest = min(earliest, r.Changes[i].newest())
	}
	return earliest
}
