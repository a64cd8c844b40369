package antientropy

import (
	"fmt"
	"maps"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/throttle"
)

// An object's size on disk is known only once it is stored, so a fetch finds out that it does not fit by filling the
// disk. The next one therefore waits until there is more space. It also runs after a pause, because the object may have
// shrunk, or other data may have filled the disk meanwhile.
const minSpacePause, maxSpacePause = time.Minute, time.Hour

// errNoSpace means that a key was not fetched because it is known not to fit. The disk has space for smaller ones.
var errNoSpace = fmt.Errorf("no space for a large key: %w", engine.ErrDiskFull)

// shortage describes the last fetch of a key, which ran out of disk space.
type shortage struct {
	at     time.Time
	enough int64 // the Store.DiskSpare that ends the pause
	retry  throttle.Backoff
}

// checkSpace returns an error if a fetch of the key would run out of space again.
func (c *Transfers) checkSpace(key object.Key) error {
	c.mu.Lock()
	s := c.shortages[key]
	c.mu.Unlock()
	switch {
	case s.retry.Err() == nil, c.Store.DiskSpare() > s.enough:
		return nil
	case c.Store.DiskNearlyFull():
		return engine.ErrDiskFull
	default:
		return errNoSpace
	}
}

// noteShortage records that a fetch began with spare bytes, and ran out of space after it had received size bytes.
func (c *Transfers) noteShortage(key object.Key, spare int64, size int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.shortages, func(_ object.Key, s shortage) bool { return time.Since(s.at) > 2*maxSpacePause })
	s := c.shortages[key]
	s.at, s.enough = time.Now(), spare+int64(size/8) // the margin ignores small changes of the free space
	s.retry.Min, s.retry.Max = minSpacePause, maxSpacePause
	s.retry.Record(engine.ErrDiskFull)
	c.shortages[key] = s
}
