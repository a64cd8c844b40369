package cli

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/server/archive"
)

// failingStorage fails every backup, and counts them.
type failingStorage struct {
	archive.Storage
	attempts int
}

func (s *failingStorage) List(context.Context, string) ([]archive.File, error) {
	s.attempts++
	return nil, errors.New("quota exceeded")
}

// Each attempt may pause the cluster's clients, and uploads again what the one before it did.
func TestFailingBackupsBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		storage := &failingStorage{}
		a := newArchiver(&BackupCommand{Every: time.Hour}, archive.Archive{Storage: storage})
		a.segment.After.Run = 1
		attemptsIn := func(d time.Duration) int {
			before := storage.attempts
			for range d / time.Second {
				_ = a.backUp(t.Context(), io.Discard) // the storage counts the failures
				time.Sleep(time.Second)               // fake time
			}
			return storage.attempts - before
		}
		if n := attemptsIn(10 * time.Second); n != 2 {
			t.Errorf("%d attempts in the first ten seconds", n)
		}
		attemptsIn(time.Hour)
		if n := attemptsIn(time.Hour); n < 3 || n > 5 {
			t.Errorf("%d attempts in the second hour", n)
		}
		a.segment.After.Run = 2
		if n := attemptsIn(2 * time.Second); n != 1 {
			t.Errorf("%d attempts just after a gap", n)
		}
	})
}
