package disktest

import (
	"errors"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/engine/disk"
)

// Pebble links each table that it ingests, while tests take crashes from other goroutines.
func TestCrashesDoNotDeadlockWithLinks(t *testing.T) {
	const rounds = 20_000
	m := NewCrashable()
	f, err := disk.Create(m, "table")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var crashes sync.WaitGroup
	crashes.Go(func() {
		for range rounds {
			Crash(m, 0, nil)
		}
	})
	for range rounds {
		if err := errors.Join(m.Link("table", "link"), m.Remove("link")); err != nil {
			t.Fatal(err)
		}
	}
	crashes.Wait()
}
