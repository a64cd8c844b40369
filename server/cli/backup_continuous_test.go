package cli

import (
	"errors"
	"testing"
	"time"

	"github.com/kindredkv/kindred/server/archive"
)

func TestArchiverGivesUpWhenNothingIsStored(t *testing.T) {
	for every, limit := range map[time.Duration]time.Duration{time.Hour: time.Hour, time.Second: time.Minute} {
		a := &archiver{BackupCommand: &BackupCommand{Every: every}}
		a.to.Storage = archive.Folder(t.TempDir())
		denied, now := errors.New("denied"), time.Now()
		failAfter := func(d time.Duration, want error) {
			t.Helper()
			now = now.Add(d)
			if err := a.retry(denied, now); !errors.Is(err, want) {
				t.Errorf("every %v: %v, want %v", every, err, want)
			}
		}
		failAfter(0, nil)
		a.segment.UpTo++
		if err := a.flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		failAfter(limit, nil)
		failAfter(limit-1, nil)
		failAfter(1, denied)
	}
}
