package region_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// listener is a subscriber.
type listener struct {
	pubsub.Subscriber
	w *world

	mu    sync.Mutex
	heard []string
}

func deliver(to *pubsub.Topic, m pubsub.Message) {
	for _, c := range to.Subscribers {
		if l, ok := c.To.(*listener); ok {
			l.mu.Lock()
			l.heard = append(l.heard, string(m.Payload))
			l.mu.Unlock()
		}
	}
}

// subscribe returns when SUBSCRIBE would reply.
func (s *site) subscribe(node int, kind pubsub.Kind, name string) *listener {
	l, n := &listener{w: s.w}, s.Nodes[node]
	l.To = l
	n.Channels().Subscribe(&l.Subscriber, kind, name)
	n.Channels().AwaitPropagation()
	n.Regions().AwaitSubscriptions([][]byte{[]byte(name)})
	return l
}

// expect checks the messages since its last call.
func (l *listener) expect(want string) {
	l.w.t.Helper()
	time.Sleep(time.Second) // of fake time, for those that should not come
	l.mu.Lock()
	defer l.mu.Unlock()
	if got := strings.Join(l.heard, " "); got != want {
		l.w.t.Errorf("heard %.100q, want %q", got, want)
	}
	l.heard = nil
}

func TestChannelsWithAHome(t *testing.T) {
	simulate(t, func(w *world) {
		home, far := w.homeAndFar(3)
		far.expect("REGION PLACE h:here LOCAL", "OK")
		w.settle()
		want := map[*listener]string{
			home.subscribe(1, pubsub.Channel, "h:c"): "1 2 3 4",
			far.subscribe(0, pubsub.Channel, "h:c"):  "1 2 3 4",
			far.subscribe(1, pubsub.Channel, "h:c"):  "1 2 3 4",
			far.subscribe(1, pubsub.Pattern, "h:*"):  "1 2 3 4 far",
			far.subscribe(2, pubsub.Pattern, "*"):    "far",
			far.subscribe(2, pubsub.Shard, "h:c"):    "sharded",
		}
		home.expect("PUBLISH other home; PUBLISH h:here home; PUBLISH h:c 1", "4")
		far.expect("SPUBLISH h:c sharded; PUBLISH h:c 2", "4")
		far.expect("MULTI; PUBLISH h:c 3; EXEC; EVAL redis.call('publish','h:c',4) 1 h:k", "nil")
		far.expect("EVAL redis.call('publish','h:c',5) 1 shared", "-ERR the channel has its home*")
		time.Sleep(time.Second) // fake time
		far.expect("PUBLISH h:here far", "2")
		for l, messages := range want {
			l.expect(messages)
		}
	})
}

func TestSubscriberMissesNothingAfterItsReply(t *testing.T) {
	simulate(t, func(w *world) {
		home, far := w.homeAndFar(3)
		var all sync.WaitGroup
		for i := range 30 {
			time.Sleep(7 * time.Millisecond) // fake time
			all.Go(func() {
				channel := fmt.Sprint("h:", i)
				l := far.subscribe(0, pubsub.Channel, channel)
				home.at(i%3, "PUBLISH "+channel+" first")
				l.expect("first")
				far.Nodes[0].Channels().UnsubscribeAll(&l.Subscriber)
			})
		}
		all.Wait()
		home.await("PUBSUB CHANNELS", "[]")
	})
}

func TestSubscriptionsOutlastFaults(t *testing.T) {
	simulate(t, func(w *world) {
		home, far := w.homeAndFar(3)
		before := far.subscribe(0, pubsub.Channel, "h:before")
		w.net.Partition(memnet.Silent, home.hosts(), far.hosts())
		during := far.subscribe(0, pubsub.Channel, "h:during")
		w.net.HealAll()
		for node := range 3 {
			home.kill(100, node)
			time.Sleep(15 * time.Second) // fake time
			home.expect("PUBLISH h:before 1; PUBLISH h:during 2", "1")
			before.expect("1")
			during.expect("2")
			home.restart(node)
			home.AwaitConnected()
		}
	})
}

func TestSubscriptionsFollowThePlacement(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.homeAndFar(1)
		inA, inB := a.subscribe(0, pubsub.Channel, "c"), b.subscribe(0, pubsub.Channel, "c")
		for _, step := range []struct{ placement, inB string }{{"HOME a", "m"}, {"HOME b", "m"}, {"LOCAL", ""}} {
			a.expect("REGION PLACE c "+step.placement, "OK")
			w.settle()
			time.Sleep(time.Second) // fake time
			a.do("PUBLISH c m")
			inA.expect("m")
			inB.expect(step.inB)
		}
		b.expect("PUBSUB NUMSUB c", "[c 1]")
	})
}

func TestHomeDropsASubscriberThatFallsBehind(t *testing.T) {
	simulate(t, func(w *world) {
		home, far := w.homeAndFar(1)
		far.subscribe(0, pubsub.Channel, "h:c")
		w.net.Partition(memnet.Silent, home.hosts(), far.hosts())
		publish := "PUBLISH h:c " + strings.Repeat("x", 4<<20)
		for sent := 0; home.do(publish) == "1"; sent++ {
			if time.Sleep(time.Millisecond); sent > 25 { // fake time
				w.t.Fatal("the home keeps more than 100 MB")
			}
		}
		w.net.HealAll()
		home.await("PUBLISH h:c again", "1")
	})
}
