package heap

import (
	"math"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"
)

type emptyStore struct{}

func (emptyStore) DataInMemory() int64  { return 0 }
func (emptyStore) Defragment(int64) int { return 0 }

func TestCloseRestoresTheSettingsOfTheCollector(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	const percent, limit = 12345, math.MaxInt64 - 1
	defer debug.SetGCPercent(debug.SetGCPercent(percent))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(limit))
	synctest.Test(t, func(t *testing.T) {
		m := Manage(1 << 40)
		m.Follow(emptyStore{}, func(int64) {})
		time.Sleep(2 * tick) // fake time
		if debug.SetMemoryLimit(-1) == limit {
			t.Error("the limit has not been set")
		}
		m.Close()
	})
	if p, l := debug.SetGCPercent(percent), debug.SetMemoryLimit(-1); p != percent || l != limit {
		t.Errorf("the percentage is %d, and the limit %d", p, l)
	}
}
