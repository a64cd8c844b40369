package storage

import (
	"time"

	"github.com/kindredkv/kindred/engine/disk"
)

const (
	// quietPeriod without a checkpoint shows that the writers leave time for a compaction.
	quietPeriod = 15 * time.Second
	// A compaction that can wait, or may be useless, follows a pause of restFactor times the length of the last one.
	restFactor = 4
	// maxRewritten is how many bytes a compaction may rewrite for each that the data in memory has lost.
	maxRewritten = 16
	// lookupBytes is how many bytes a compaction rewrites in the CPU time that a lookup spends on one more table.
	lookupBytes = 256
	// minDepth is the number of tables for each key that the next checkpoint would bring back anyway.
	minDepth = 2
)

// compactionPolicy decides when a store compacts by itself.
type compactionPolicy struct {
	minGain int64 // the bytes that are worth a compaction while the disk has room

	peak            int64 // of the data in memory, since it last halved
	ingestions      int64
	lookups         int64 // at the latest ingestion, or the compaction that they have caused
	quietAt, restAt time.Time
}

// due takes a sample of the disk and of the data in memory, and returns the reason for a compaction, or "".
func (p *compactionPolicy) due(now time.Time, u disk.Usage, data int64) (reason string) {
	if u.Ingestions != p.ingestions || p.quietAt.IsZero() {
		p.ingestions, p.lookups, p.quietAt = u.Ingestions, u.Lookups, now.Add(quietPeriod)
	}
	p.peak = max(p.peak, data)
	if lost := p.peak - data; lost >= max(data, p.minGain) { // the disk learns of that only by a checkpoint
		if p.peak = data; u.Tables <= maxRewritten*lost {
			return "the data has shrunk"
		}
	}

	switch obsolete := u.Upper + u.Deleted + u.Released; {
	case u.Upper+u.Released == 0:
	case u.Headroom > 0 && obsolete > max(u.Spare, -u.Spare, u.Headroom/8):
		return "disk space is short"
	case now.Before(p.restAt):
	case u.Spare < 0: // the estimate misses large rows that were deleted or shortened
		return "the disk is nearly full"
	case !now.Before(p.quietAt) && obsolete > max(u.Tables/2, p.minGain):
		return "half of the files may be obsolete"
	case (u.Lookups-p.lookups)*(u.Depth-minDepth)*lookupBytes > max(u.Tables, p.minGain):
		p.lookups = u.Lookups
		return "reads since the last checkpoint have lost as much time as a compaction takes"
	}
	return ""
}

func (p *compactionPolicy) ended(now time.Time, took time.Duration) {
	p.restAt = now.Add(restFactor * took)
}

// spacePause returns how long writers pause for some bytes, so that the spare space would last for spareTime. They thus
// settle at the rate at which it is freed, whatever the device.
func spacePause(written int64, s disk.Space) time.Duration {
	const spareTime, shortest, longest = 4 * time.Second, time.Millisecond, 50 * time.Millisecond
	if s.Headroom == 0 || s.Spare <= 0 || s.Spare > 2*s.Headroom {
		return 0
	}
	share := min(1, float64(written)/float64(max(s.Spare, s.Headroom/8)))
	return min(time.Duration(share*float64(spareTime)), longest).Truncate(shortest)
}
