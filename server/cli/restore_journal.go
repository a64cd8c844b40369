package cli

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/server/archive"
)

// changedKeys is the keys that have changed between a backup and a later time. A restore gives objects new dots, to
// which deltas would not apply, so the journal is applied here, in a store in memory.
type changedKeys struct {
	keys    map[object.Key]bool
	reached time.Time
	store   *engine.Store
	waiting map[object.Key][]journal.Change // deltas that precede what they build on
}

// intactChain returns the segments that lead from the backup to a time. With --partial they end before the first that
// is damaged or missing.
func (r *restorer) intactChain(from archive.Archive, until causal.Time) (archive.Journal, error) {
	all, err := from.Journal(r.ctx)
	if err != nil {
		return nil, err
	}
	chain, err := all.After(r.manifest, until)
	if !r.Partial {
		return chain, err
	}
	for i, s := range chain {
		if _, failed := from.Records(r.ctx, s); failed != nil {
			chain, err = chain[:i], failed
			break
		}
	}
	if archive.IsDamage(err) {
		r.checkpoint.JournalDamage, err = err.Error(), nil
	}
	return chain, err
}

// endedEarly returns an error if damage to the journal has kept the restore from reaching its time.
func (r *restorer) endedEarly() error {
	if r.checkpoint.JournalDamage == "" {
		return nil
	}
	return fmt.Errorf("the journal ends at %s, and later writes were not restored: %s",
		timeText(r.replay.reached), r.checkpoint.JournalDamage)
}

// loadReplay applies the journal that follows the backup, up to a time.
func (r *restorer) loadReplay(from archive.Archive, until causal.Time) error {
	chain, err := r.intactChain(from, until)
	if err != nil || len(chain) == 0 {
		return err
	}
	eachChange := func(visit func(journal.Change) error) error {
		for _, s := range chain {
			records, err := from.Records(r.ctx, s)
			journal.Sort(records) // those from replica journals are in no order
			for i := 0; err == nil && i < len(records) && records[i].Time <= until; i++ {
				for _, c := range records[i].Changes {
					if records[i].Time > r.manifest.Journal.Time && r.selects(r.clientDB(c.Key), c.Key.Name) {
						err = cmp.Or(err, visit(c))
					}
				}
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	p, options := &r.replay, engine.DefaultOptions()
	options.MaxDrift = 100 * 365 * 24 * time.Hour // this machine's clock does not matter
	if p.store, err = engine.Open(options); err != nil {
		return err
	}
	p.keys, p.waiting = map[object.Key]bool{}, map[object.Key][]journal.Change{}
	r.checkpoint.Until = min(until, chain[len(chain)-1].UpTo)
	if end := r.checkpoint.Until.Wall(); end.After(p.reached) {
		p.reached = end
	}
	err = eachChange(func(c journal.Change) error {
		p.keys[c.Key] = true
		return nil
	})
	for unit := 0; err == nil && unit < r.reader.Units(); unit++ {
		whole := &restJoiner{visit: (&assembler{changedKeys: p}).add}
		err = r.reader.Unit(r.ctx, unit, func(record backup.Record) error {
			if !p.keys[record.Key] {
				return nil
			}
			return whole.add(record)
		})
		if r.Partial && archive.IsDamage(err) {
			err = nil // writing the unit reports it, and deltas do not apply to the keys that it has lost
		}
	}
	if err != nil {
		return err
	}
	return eachChange(p.apply)
}

// apply applies a change, and then the waiting ones of its key.
func (p *changedKeys) apply(c journal.Change) error {
	applied, err := p.merge(c)
	if !applied && c.Form == journal.Delta {
		p.waiting[c.Key] = append(p.waiting[c.Key], c)
	}
	for err == nil && applied && len(p.waiting[c.Key]) > 0 {
		if applied, err = p.merge(p.waiting[c.Key][0]); applied {
			p.waiting[c.Key] = p.waiting[c.Key][1:]
		}
	}
	return err
}

func (p *changedKeys) merge(c journal.Change) (applied bool, err error) {
	m := journal.NewMerge(c)
	p.store.Run(&m.Task)
	return !m.Gap, m.Err
}

// incomplete returns an error that names a key whose latest changes could not be applied, or nil.
func (p *changedKeys) incomplete() error {
	for key, list := range p.waiting {
		if len(list) > 0 {
			return no(fmt.Sprintf("the journal lacks a write that later ones build on, so %q, and perhaps other keys, "+
				"have an earlier value", key.Name))
		}
	}
	return nil
}

func (p *changedKeys) close() {
	if p.store != nil {
		_ = p.store.Close() // it is in memory
	}
}

// assembler joins the parts of the changed keys into objects, and merges those.
type assembler struct {
	*changedKeys
	cells []object.Cell
}

func (a *assembler) add(r backup.Record) error {
	o, err := object.Decode(slices.Clone(r.Object))
	if err != nil {
		return err
	}
	a.cells = append(a.cells, o.Cells...)
	if r.Form == backup.First || r.Form == backup.More {
		return nil
	}
	slices.SortFunc(a.cells, compareCells)
	o.Cells, a.cells = slices.CompactFunc(a.cells, func(x, y object.Cell) bool { return x.Name == y.Name }), nil
	return a.apply(journal.Change{Key: r.Key, Encoding: object.Append(nil, o)})
}

// records visits the changed keys as the records of a backup.
func (p *changedKeys) records(visit func(backup.Record) error) error {
	return p.store.ScanSnapshot(func(key object.Key, o *object.Object) (err error) {
		for from, more := object.CellName(""), true; more && err == nil; {
			part, next := kind.Part(o, from, "", backup.PageBytes)
			more = next != ""
			encoding, form := object.Append(nil, part), formOf(from != "", more)
			for piece := range slices.Chunk(encoding, maxArgument) {
				if err == nil {
					err = visit(backup.Record{Form: form, Key: key, Size: len(encoding), Object: piece})
				}
				form = backup.Rest
			}
			from = next
		}
		return err
	})
}
