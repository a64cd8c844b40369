package storage

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// manifest describes the last complete checkpoint.
type manifest struct {
	position           disk.Position // where replay starts
	generation, oldest generation    // the current one, and the first that may have rows
	orphans            []treeRef     // created and not adopted
	dropped            []treeRef     // dropped and not deleted
}

type treeRef struct {
	slot object.Slot
	id   TreeID
}

// encode returns the fields as uvarints, each list preceded by its length.
func (m *manifest) encode() (b []byte) {
	for _, n := range []uint64{uint64(m.position), uint64(m.generation), uint64(m.oldest)} {
		b = binary.AppendUvarint(b, n)
	}
	for _, list := range [][]treeRef{m.orphans, m.dropped} {
		b = binary.AppendUvarint(b, uint64(len(list)))
		for _, t := range list {
			b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(t.slot)), uint64(t.id))
		}
	}
	return b
}

func decodeManifest(b []byte) (m manifest, err error) {
	if b == nil {
		return m, nil
	}
	r := wire.NewReader(b)
	m.position, m.generation, m.oldest = disk.Position(r.Uvarint()), generation(r.Uvarint()), generation(r.Uvarint())
	for _, list := range []*[]treeRef{&m.orphans, &m.dropped} {
		for n := r.Uvarint(); n > 0 && !r.Failed(); n-- {
			*list = append(*list, treeRef{object.Slot(r.Uvarint() % object.Slots), TreeID(r.Uvarint())})
		}
	}
	if r.Failed() || r.Len() > 0 {
		return m, fmt.Errorf("%w: manifest", disk.ErrCorrupt)
	}
	return m, nil
}

// recover loads the summaries of the last checkpoint and replays the log after it. Records and pages are loaded later,
// so the time does not depend on the size of the store.
func (db *DB) recover() error {
	if headroom := db.disk.Headroom(); headroom > 0 && headroom < 2*db.options.CheckpointBytes {
		db.options.CheckpointBytes = headroom / 4 // a small disk must hold the log and its checkpoint
	}
	m, err := db.loadCheckpoint()
	if err != nil {
		return err
	}
	db.replay = &replayQueue{db: db, end: m.position}
	log, err := db.disk.OpenLog(m.position, db.replay.apply)
	if err != nil {
		return err
	}
	if len(db.replay.trees) > 0 {
		signal(db.checkpoints.due)
	}
	if err := db.replay.redoLong(); err != nil {
		return err
	}
	db.log, db.replay = log, nil
	if err := db.identify(); err != nil {
		return err
	}

	d, b := db.data.Load(), db.NewBatch()
	d.index.recovered.Store(d.index.backlog())

	// Trees that were dropped after the checkpoint began are in its manifest and in the log.
	garbage := map[TreeID]object.Slot{}
	for i := 0; i < len(m.dropped) && d.generation == m.generation; i++ {
		garbage[m.dropped[i].id] = m.dropped[i].slot
	}
	for _, p := range d.partitions {
		for _, t := range p.dirtyTrees {
			delete(garbage, t.id)
		}
		maps.Copy(garbage, p.orphans)
	}
	for id, slot := range garbage {
		b.DropTree(slot, id)
	}
	return b.Commit()
}

func (db *DB) loadCheckpoint() (m manifest, err error) {
	encoded, err := db.disk.Get(nil, []byte(manifestRow))
	if err != nil {
		return m, err
	}
	if m, err = decodeManifest(encoded); err != nil {
		return m, err
	}
	if encoded, err = db.disk.Get(nil, []byte(metadataRow)); err != nil {
		return m, err
	}
	if ok := applyEntries(&db.meta, encoded); !ok {
		return m, fmt.Errorf("%w: metadata", disk.ErrCorrupt)
	}

	d := db.newDataset(m.generation)
	for _, t := range m.orphans {
		d.partition(t.slot).orphans[t.id] = t.slot
	}
	db.data.Store(d)
	db.checkpoints.logged.Store(uint64(m.position))
	db.checkpoints.oldest = m.oldest
	return m, d.loadSummaries()
}

func (d *dataset) loadSummaries() error {
	var corrupt error
	err := d.db.disk.Scan(d.summaryRow(nil, 0), d.summaryRow(nil, Groups), func(key, value []byte) bool {
		var s *Summary
		if s, corrupt = decodeSummary(value); corrupt != nil {
			return false
		}
		r := wire.NewReader(key[prefixLen:])
		id := Group(r.Uint16())
		g := d.group(id)
		g.Summary, g.Changed = *s, 1
		d.partition(SlotOf(id)).totals[id/object.Slots].addCounts(s, 1)
		if b := d.block(id); b.cold == nil {
			d.setFilter(b, &filter{})
		}
		return true
	})
	return cmp.Or(err, corrupt)
}
