package data

import (
	"bufio"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheTimeoutOfMigrateLimitsTimeWithoutProgress(t *testing.T) {
	const chunks = 20
	for pause, want := range map[time.Duration]error{time.Second / 2: nil, 2 * time.Second: os.ErrDeadlineExceeded} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			done := make(chan struct{})
			go func() {
				defer close(done)
				for range chunks {
					time.Sleep(pause) // of fake time: a slow link
					_, _ = io.CopyN(io.Discard, far, migrateChunk)
				}
				_, _ = far.Read(make([]byte, migrateChunk))
				_, _ = io.WriteString(far, "+OK\r\n")
			}()
			err := (&target{near, bufio.NewReader(near)}).call(time.Second, [][]byte{make([]byte, chunks*migrateChunk)})
			if !errors.Is(err, want) {
				t.Errorf("with pauses of %s: %v, want %v", pause, err, want)
			}
			_ = near.Close()
			<-done
		})
	}
}
