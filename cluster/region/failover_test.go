package region_test

import (
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// All sleeps and durations are in fake time. Each test has every node of the home fail in turn, and so also the one
// that the other region is using.

// expectWithin is expect with a limit on the time.
func (s *site) expectWithin(limit time.Duration, commands, want string) {
	s.w.t.Helper()
	began := time.Now()
	if s.expect(commands, want); time.Since(began) > limit {
		s.w.t.Errorf("%s took %s", commands, time.Since(began))
	}
}

// isolate cuts a node off from the others of its region, and from some more hosts.
func (s *site) isolate(node int, more ...string) {
	s.w.net.Partition(memnet.Silent, s.hosts()[node:node+1], append(slices.Delete(s.hosts(), node, node+1), more...))
}

func (w *world) heal(s *site) {
	w.net.HealAll()
	s.AwaitConnected()
	w.settle()
}

func TestASilentNodeOfTheHomeIsBypassed(t *testing.T) {
	for name, before := range map[string]func(*site){
		"by a read": func(far *site) { far.expectWithin(time.Second, "GET h:a", "nil") },
		"while a write waits": func(far *site) {
			go far.expectWithin(4100*time.Millisecond, "INCR h:doubtful", "*")
			time.Sleep(500 * time.Millisecond) // fake time
		},
		"when dialing": func(*site) { time.Sleep(2 * time.Minute) }, // fake time
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				home, far := w.homeAndFar(3)
				for i := range home.Nodes {
					far.expect("GET h:a", "nil")
					home.isolate(i, far.hosts()...)
					before(far)
					far.expectWithin(time.Second, "INCR h:n", strconv.Itoa(i+1))
					time.Sleep(10 * time.Second) // fake time
					w.heal(home)
				}
			})
		})
	}
}

func TestANodeThatIsCutOffFromItsHomeIsBypassed(t *testing.T) {
	simulate(t, func(w *world) {
		home, far := w.homeAndFar(3)
		subscriber := far.subscribe(1, pubsub.Channel, "h:c")
		for i := range home.Nodes {
			home.isolate(i)
			time.Sleep(15 * time.Second) // fake time
			for node := range far.Nodes {
				got := far.at(node, "INCR h:n; MULTI; INCR h:n; PING; EXEC; INCR h:n")
				if want := strconv.Itoa(9*i + 3*node + 3); got != want {
					w.t.Errorf("without node %d, node %d gets %s, want %s", i, node, got, want)
				}
			}
			home.at((i+1)%3, "PUBLISH h:c heard")
			subscriber.expect("heard")
			w.heal(home)
		}
	})
}

func TestAHomeWithoutAMajorityIsStillAsked(t *testing.T) {
	simulate(t, func(w *world) {
		home, far := w.homeAndFar(3)
		home.kill(100, 1, 2)
		time.Sleep(time.Second) // fake time
		far.expect("QUORUM W 1 -- SET h:a 1", "OK")
		far.expectWithin(3*delays[1], "QUORUM R 1 -- GET h:a", "1")
	})
}

func TestARollingRestartOfTheHomeFailsNoCommand(t *testing.T) {
	simulate(t, func(w *world) {
		home, far := w.homeAndFar(3)
		for i, n := range home.Nodes {
			var client sync.WaitGroup
			client.Go(func() {
				for count := range 40 {
					far.expect("INCR h:"+strconv.Itoa(i), strconv.Itoa(count+1))
				}
			})
			time.Sleep(200 * time.Millisecond) // fake time
			n.Regions().Drain(w.t.Context())
			home.kill(100, i)
			client.Wait()
			home.restart(i)
			w.heal(home)
		}
	})
}
