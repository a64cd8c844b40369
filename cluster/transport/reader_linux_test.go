package transport_test

import (
	"bytes"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kindredkv/kindred/cluster/transport"
)

// fickleLoop is an event loop for one descriptor. It gives that back after a few rounds, and refuses every third.
type fickleLoop struct {
	watches, rounds atomic.Int64
	inRound         atomic.Bool
}

func (l *fickleLoop) watch(fd int, ready func() bool) bool {
	if l.watches.Add(1)%3 == 0 {
		return false
	}
	for i, keep := 0, true; keep && i < 5; i++ {
		_, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, -1)
		l.rounds.Add(1)
		l.inRound.Store(true)
		keep = ready()
		l.inRound.Store(false)
	}
	return true
}

// No byte is lost when a connection moves between a loop and its goroutine, and large messages stay off the loop.
func TestLentConnections(t *testing.T) {
	const large = 2 << 20
	var dialer, acceptor fickleLoop
	up := make(chan string, 1)
	a := newTCP(t, transport.Options{
		ID: "a", Watch: dialer.watch, Heartbeat: time.Hour, Events: transport.Events{Up: func(id string) { up <- id }},
	})
	b := newTCP(t, transport.Options{ID: "b", Watch: acceptor.watch, Heartbeat: time.Hour})
	a.SetPeers([]transport.Peer{{ID: "b", Address: b.Addr().String()}})
	<-up
	sizes := []int{8, 20_000, transport.MaxShort, 100, 300_000, large, 8}
	for round := range 30 {
		done := make(chan struct{}, len(sizes))
		some := sizes[:1+round%len(sizes)]
		for _, size := range some {
			payload := numbered(uint64(round), size)
			a.Call("b", 7, payload, time.Minute, func(r transport.Reply) {
				if r.Err != nil || !bytes.Equal(r.Payload, payload) {
					t.Errorf("%d bytes came back as %d, %v", size, len(r.Payload), r.Err)
				}
				if size == large && dialer.inRound.Load() {
					t.Error("the loop has read a large message")
				}
				done <- struct{}{}
			})
		}
		for range some {
			<-done
		}
	}
	if dialer.rounds.Load() == 0 || acceptor.rounds.Load() == 0 {
		t.Error("a connection was never lent")
	}
}
