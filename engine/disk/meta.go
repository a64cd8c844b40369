package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/row"
)

// Facts about the store itself, each a row.
const (
	metaNode    = "node"    // the store's number
	metaCeiling = "ceiling" // times below it may have been issued
	metaEpoch   = "epoch"   // how often the store was opened, from 1
	metaClean   = "clean"   // present while the store is closed in good order
	metaLogs    = "logs"    // the number of the oldest file of the log that may have rows which the tables lack
	metaRecent  = "recent"  // see recentRuns
	metaFormat  = "format"  // of the rows; 0 in stores that have never been opened since there are several
)

// startSpread is by how much a run's first time may be above the ceiling: less than a millisecond.
const startSpread = 1 << 15

// LoadMeta returns a fact that another package keeps beside the data, nil when there is none.
func (d *Disk) LoadMeta(name string) ([]byte, error) { return getMeta(d.db, "x-"+name) }

// SaveMeta keeps a small fact beside the data. It is on disk when SaveMeta returns.
func (d *Disk) SaveMeta(name string, value []byte) error {
	return d.ChangeMeta(map[string][]byte{name: value}, nil)
}

// ChangeMeta keeps several facts and removes others, all or none. They are on disk when it returns.
func (d *Disk) ChangeMeta(keep map[string][]byte, remove []string) error {
	b := d.db.NewBatch()
	defer b.Close()
	for name, value := range keep {
		if err := b.Set(row.MetaKey("x-"+name), value, nil); err != nil {
			return err
		}
	}
	for _, name := range remove {
		if err := b.Delete(row.MetaKey("x-"+name), nil); err != nil {
			return err
		}
	}
	return d.writeNow(b, d.syncOption())
}

// EachMeta visits the facts whose names begin with a prefix, in the order of their names, up to the first error of
// visit.
func (d *Disk) EachMeta(prefix string, visit func(name string, value []byte) error) (err error) {
	lower := row.MetaKey("x-" + prefix)
	iter, err := d.db.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: row.MetaKey("y")})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, iter.Close()) }()
	for ok := iter.First(); ok && bytes.HasPrefix(iter.Key(), lower); ok = iter.Next() {
		value, err := iter.ValueAndErr()
		if err != nil {
			return err
		}
		if err := visit(string(iter.Key()[len(row.MetaKey("x-")):]), bytes.Clone(value)); err != nil {
			return err
		}
	}
	return iter.Error()
}

func getMeta(db *pebble.DB, name string) ([]byte, error) {
	value, err := get(db, row.MetaKey(name))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return value, nil
}

func getMetaNumber(db *pebble.DB, name string) (uint64, error) {
	value, err := getMeta(db, name)
	if err != nil || value == nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, fmt.Errorf("%w: %s has %d bytes", row.ErrCorrupt, name, len(value))
	}
	return binary.BigEndian.Uint64(value), nil
}

func setMetaNumber(w pebble.Writer, name string, value uint64, o *pebble.WriteOptions) error {
	return w.Set(row.MetaKey(name), binary.BigEndian.AppendUint64(nil, value), o)
}

// identify reads what the store is called, or gives a new one a number, and takes the clean mark away: from here on a
// stop that does not go through Close is an unclean one. clean reports whether the run before has left all rows in the
// tables.
func (d *Disk) identify() (clean bool, err error) {
	node, err := getMetaNumber(d.db, metaNode)
	if err != nil {
		return false, err
	}
	ceiling, err := getMetaNumber(d.db, metaCeiling)
	if err != nil {
		return false, err
	}
	epoch, err := getMetaNumber(d.db, metaEpoch)
	if err != nil {
		return false, err
	}
	mark, err := getMeta(d.db, metaClean)
	if err != nil {
		return false, err
	}
	recent, err := getMetaNumber(d.db, metaRecent)
	if err != nil {
		return false, err
	}
	b := d.db.NewBatch()
	defer b.Close()
	for node == 0 {
		node = d.options.Random.Uint64()
	}
	if mark == nil && epoch > 0 {
		d.options.Logger.Warn("the store was not closed in good order the last time; if the machine stopped as well, " +
			"writes that were not synced are lost")
	}
	if recent>>32 == epoch { // else the run before was of a version that does not know
		d.recentRun = recent & math.MaxUint32
	}
	epoch++
	if recent = recentRuns(epoch, d.recentRun); mark != nil || epoch == 1 {
		recent = recentRuns(epoch, epoch)
	}
	err = errors.Join(
		setMetaNumber(b, metaRecent, recent, nil),
		setMetaNumber(b, metaNode, node, nil),
		setMetaNumber(b, metaEpoch, epoch, nil),
		setMetaNumber(b, metaFormat, format, nil),
		b.Delete(row.MetaKey(metaClean), nil),
	)
	if err != nil {
		return false, err
	}
	if err := b.Commit(d.syncOption()); err != nil {
		return false, err
	}
	d.node, d.epoch = causal.Node(node), epoch
	// Two runs from one copy of the disk begin at one ceiling. The random part keeps them from giving a key the same
	// birth.
	start := causal.Time(ceiling) + causal.Time(d.options.Random.Uint64N(startSpread))
	d.found = causal.Time(ceiling) // no earlier run has issued a later time
	d.ceiling.Store(ceiling)
	d.clock = causal.NewClock(d.options.Now, start, func(ceiling causal.Time) error {
		err := d.saveNumber(metaCeiling, uint64(ceiling))
		if err == nil {
			d.ceiling.Store(uint64(ceiling))
		}
		return err
	})
	return mark != nil || epoch == 1, nil
}

// recentRuns are two runs in one number: the last that has used the store, and that whose latest commits count (see
// recent).
func recentRuns(last, counts uint64) uint64 { return last<<32 | counts }

// saveNumber keeps a number about the store. It is on disk when saveNumber returns, and so is all that was committed
// before.
func (d *Disk) saveNumber(name string, n uint64) error {
	if err := d.queue.catchUp(); err != nil {
		return err
	}
	return d.outcome(setMetaNumber(d.db, name, n, d.syncOption()))
}

// markClean records that nothing was lost: all rows are on disk.
func (d *Disk) markClean() error {
	if err := d.queue.catchUp(); err != nil {
		return err
	}
	return d.outcome(d.db.Set(row.MetaKey(metaClean), []byte{1}, d.syncOption()))
}

// Each visits the rows about the store under one tag, in the order of their keys, which it gives without prefix.
func (d *Disk) Each(tag byte, visit func(key, value []byte) error) error {
	start, end := row.LocalRange(tag)
	iter, err := d.Iter(start, end)
	if err != nil {
		return err
	}
	for ok := iter.First(); ok; ok = iter.Next() {
		value, err := iter.Row()
		if err == nil {
			err = visit(iter.Key()[len(start):], value)
		}
		if err != nil {
			_ = iter.Close()
			return err
		}
	}
	return iter.Close()
}
