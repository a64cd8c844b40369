package disk

import (
	"sync/atomic"
	"time"
)

// stallAfter is how long a commit may take that does not wait for the disk. Rows that it feeds to the tables count, and
// so does the wait for other commits.
const stallAfter = 20 * time.Millisecond

// stalls tells of commits that took long. The holder of Disk.commit notes them, and any goroutine may read.
type stalls struct {
	count   atomic.Uint64
	longest atomic.Int64 // a time.Duration, of any commit
}

func (s *stalls) note(took time.Duration) {
	if took > stallAfter {
		s.count.Add(1)
	}
	if int64(took) > s.longest.Load() {
		s.longest.Store(int64(took))
	}
}
