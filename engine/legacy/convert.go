package legacy

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
)

const (
	// maxStepBytes is how much is converted before the originals are dropped, except on small disks. A step does not
	// end within an object.
	maxStepBytes = 32 << 20
	// largeShare is the fraction of a step from which an object's other rows are dropped before its slot is finished.
	largeShare       = 64
	progressInterval = 5 * time.Second
)

// Convert rewrites all rows of earlier formats, if there are any. It must be the first use of db while it is opened.
func Convert(db *storage.DB, layout record.Layout, logger *slog.Logger) error {
	if db.InMemory() {
		return nil
	}
	c := &converter{db: db, writer: record.NewWriter(db, layout), logger: logger, stepBytes: maxStepBytes}
	if headroom := db.Disk().Headroom(); headroom > 0 {
		c.stepBytes = min(c.stepBytes, headroom/8)
	}
	if err := c.run(); err != nil {
		return fmt.Errorf("convert the store to the current format: %w", err)
	}
	return nil
}

type converter struct {
	db        *storage.DB
	writer    *record.Writer
	logger    *slog.Logger
	stepBytes int64

	keys, bytes int64       // converted by this run
	slot        object.Slot // of the last key
	large       []keyRange  // the generations of this step's large objects
	reported    time.Time
}

type keyRange struct{ first, end string }

func (c *converter) run() error {
	meta, err := readMetadata(c.db.Disk())
	if err != nil || meta.node == 0 {
		return err
	}
	began := time.Now()
	c.reported = began
	c.logger.Info("converting the store to the current format; earlier versions cannot open it any more")
	if err := c.db.SetIdentity(causal.Node(meta.node), meta.epoch+1, causal.Time(meta.ceiling)); err != nil {
		return err
	}
	if err := c.db.ChangeMeta(meta.entries, nil); err != nil {
		return err
	}
	// Hints come first, because their pieces are among the cells of their slots.
	if err := c.convertAll(storage.Hints, keyRange{hintsStart, hintsEnd}); err != nil {
		return err
	}
	if err := c.drop(keyRange{localStart, metaStart}); err != nil {
		return err
	}
	if err := c.convertAll(storage.Objects, keyRange{objectsStart, cellsStart}); err != nil {
		return err
	}
	// The metadata goes last, since it marks the conversion as unfinished.
	if err := c.drop(keyRange{objectsStart, cellsEnd}, keyRange{localStart, localEnd}); err != nil {
		return err
	}
	c.logger.Info("the store is converted", "keys", c.keys, "bytes", c.bytes, "took", time.Since(began))
	return nil
}

// convertAll converts the rows of objects or hints, step by step.
func (c *converter) convertAll(space storage.Space, rows keyRange) error {
	for {
		last, err := c.convertStep(space, rows)
		if err != nil || last == nil {
			return err
		}
		if err := c.persist(); err != nil {
			return err
		}
		// Objects are dropped before the rows that they refer to.
		done := []keyRange{{rows.first, string(last) + "\x00"}}
		if space == storage.Objects {
			done = append(done, keyRange{cellsStart, generationStart(c.slot, 0)})
		}
		if err := c.drop(append(done, c.large...)...); err != nil {
			return err
		}
		if time.Since(c.reported) >= progressInterval {
			c.reported = time.Now()
			c.logger.Info("converting the store", "keys", c.keys, "bytes", c.bytes, "slot", c.slot, "of", object.Slots)
		}
	}
}

// persist makes the converted rows durable. Checkpoints are left to Throttle, except if space is about to run out: then
// the log must shrink, or the conversion stop with disk.ErrNoSpace.
func (c *converter) persist() error {
	if c.db.Disk().CriticallyFull() {
		return c.db.Checkpoint()
	}
	return c.db.Sync()
}

// convertStep converts the first rows of a range, and returns the key of the last one, or nil if there was none.
func (c *converter) convertStep(space storage.Space, rows keyRange) (last []byte, failed error) {
	c.large = nil
	limit := c.bytes + c.stepBytes
	err := c.db.Disk().Scan([]byte(rows.first), []byte(rows.end), func(key, row []byte) bool {
		last = append(last[:0], key...)
		if err := c.convertRow(space, key, row); err != nil {
			failed = fmt.Errorf("row %q: %w", key, err)
		}
		c.db.Throttle()
		return failed == nil && c.bytes < limit
	})
	return last, cmp.Or(err, failed)
}

func (c *converter) convertRow(space storage.Space, rowKey, row []byte) (err error) {
	var debts []record.Debt
	if space == storage.Hints {
		rowKey = rowKey[len(hintsStart):]
		if debts, row, err = splitHint(row); err != nil {
			return err
		}
	}
	key, err := decodeKey(rowKey)
	if err != nil {
		return err
	}
	s := &source{rows: c.db.Disk(), slot: key.Slot()}
	if err := s.open(row); err != nil {
		return err
	}
	err = c.write(space, key, s, debts)
	c.keys, c.bytes, c.slot = c.keys+1, c.bytes+int64(len(rowKey)+len(row))+s.bytes, s.slot
	if g := cmp.Or(s.cells, s.pieces.generation); s.bytes > c.stepBytes/largeShare {
		c.large = append(c.large, keyRange{generationStart(s.slot, g), generationStart(s.slot, g+1)})
	}
	return err
}

// write commits an object or a hint, unless an interrupted conversion has already done so.
func (c *converter) write(space storage.Space, key object.Key, s *source, debts []record.Debt) error {
	stored, err := record.Load(c.db, space, key)
	if err != nil {
		return err
	}
	defer stored.Release()
	if len(stored.Value) > 0 {
		return nil
	}
	defer c.writer.Reset()
	o := s.object
	if s.cells != 0 {
		tree := record.NewBuilder(c.db, s.slot)
		c.writer.Own(tree)
		if err := s.eachCell(tree.Put); err != nil {
			return err
		}
		if o, err = tree.Object(o.Context); err != nil {
			return err
		}
	}
	if space == storage.Hints {
		c.writer.PutHint(stored, &record.Hint{Debts: debts, Object: o})
	} else {
		c.writer.Put(stored, o, math.MaxInt64)
	}
	if err := cmp.Or(s.err, c.writer.Err()); err != nil {
		return err
	}
	return c.writer.Commit(false)
}

func (c *converter) drop(ranges ...keyRange) error {
	for _, r := range ranges {
		if err := c.db.Disk().Drop([]byte(r.first), []byte(r.end)); err != nil {
			return err
		}
	}
	return nil
}
