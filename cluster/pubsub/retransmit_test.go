package pubsub

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestResetsLoseNoMessage(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			w, rng := newHarness(t, seed, 2), rand.New(rand.NewPCG(seed, 1))
			var s Subscriber
			var want []string
			var publishers sync.WaitGroup
			w.subscribe(1, &s, Channel, "c")
			for i := range 500 {
				want = append(want, fmt.Sprintf("%-20d", i))
				m := Message{Channel: []byte("c"), Payload: []byte(want[i])}
				if rng.IntN(20) == 0 { // around the limit of a short request
					m.Payload = append(m.Payload, make([]byte, maxBatch-rng.IntN(50))...)
				}
				publishers.Add(1)
				if _, all := w.node(0).Publish(m, func(int64) { publishers.Done() }); all {
					publishers.Done()
				}
				if rng.IntN(5) == 0 {
					w.cut(0, 1, rng.IntN(3) == 0)
				}
				time.Sleep(10 * time.Microsecond << rng.IntN(14)) // fake time
			}
			publishers.Wait()
			w.cut(0, 1, false)
			time.Sleep(time.Second) // fake time
			if got := w.received(&s); !slices.Equal(got, want) {
				t.Errorf("seed %d: %d messages, want %d in order", seed, len(got), len(want))
			}
		})
	}
}

func TestWhatAReturningNodeGets(t *testing.T) {
	current := Link{Sequenced: true}
	for name, row := range map[string]struct {
		before, after Link
		absence       time.Duration
		want          string
	}{
		"soon":          {current, current, keepFor - time.Second, "[before sent queued after]"},
		"late":          {current, current, keepFor + time.Second, "[before after]"},
		"restarted":     {current, Link{Process: 1, Sequenced: true}, time.Second, "[before after]"},
		"older version": {Link{}, Link{}, time.Second, "[before queued after]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newHarness(t, 1, 2)
			w.cut(0, 1, true)
			w.link = row.before
			w.cut(0, 1, false)
			var s Subscriber
			w.subscribe(1, &s, Channel, "c")
			w.publish(0, Channel, "c", "before")
			w.node(0).Publish(Message{Channel: []byte("c"), Payload: []byte("sent")}, nil)
			w.cut(0, 1, true)
			time.Sleep(row.absence) // fake time
			if n := w.publish(0, Channel, "c", "queued"); n != 0 {
				t.Errorf("%s: %d receivers at a disconnected node", name, n)
			}
			w.link = row.after
			w.cut(0, 1, false)
			n := w.publish(0, Channel, "c", "after")
			if got := fmt.Sprint(w.received(&s)); got != row.want || n != 1 {
				t.Errorf("%s: %s and %d receivers, want %s and 1", name, got, n, row.want)
			}
		})
	}
}

func TestReceiveWindow(t *testing.T) {
	var w receiveWindow
	for _, row := range []struct {
		sequence
		isNew, gap bool
	}{
		{sequence{1, 8, 7}, false, true},
		{sequence{1, 7, 7}, true, false},
		{sequence{1, 7, 7}, false, false},
		{sequence{1, 8, 7}, true, false},
		{sequence{1, 20, 20}, true, false}, // the sender has given some up
		{sequence{1, 9, 7}, false, false},
		{sequence{2, 3, 3}, true, false}, // it has restarted
	} {
		if isNew, err := w.accept(row.sequence); isNew != row.isNew || (err != nil) != row.gap {
			t.Errorf("%+v: %t, %v", row, isNew, err)
		}
	}
}

func TestSendWindowIsBounded(t *testing.T) {
	var w sendWindow
	for _, row := range []struct{ added, kept int }{{4, 4}, {6, 10}, {1, 7}, {11, 0}, {2, 2}} {
		if w.add(&request{bytes: row.added}, 10); w.bytes != row.kept {
			t.Errorf("%+v: %d bytes", row, w.bytes)
		}
	}
}
