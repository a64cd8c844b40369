package pubsub

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// harness is a set of services whose connections have latency and can break.
type harness struct {
	t     *testing.T
	mu    sync.Mutex // guards all of it
	rng   *rand.Rand
	nodes map[ring.NodeID]*Service
	links map[[2]ring.NodeID]*link
	got   map[*Subscriber][]string
	// stopped is a node that is unresponsive, although it is connected.
	stopped ring.NodeID
	held    []func() // the requests that wait for it
	link    Link     // of new connections
}

// link is a connection in one direction: requests go one way, replies come back.
type link struct {
	up      bool
	breaks  int       // how often it was cut
	arrival time.Time // of the latest short request
}

func newHarness(t *testing.T, seed uint64, nodes int) *harness {
	w := &harness{
		t: t, rng: rand.New(rand.NewPCG(seed, 0)), nodes: map[ring.NodeID]*Service{}, links: map[[2]ring.NodeID]*link{},
		got: map[*Subscriber][]string{}, link: Link{Sequenced: true},
	}
	for i := range nodes {
		id := nodeID(i)
		w.nodes[id] = New(Options{
			Call: func(to ring.NodeID, kind uint8, parts [][]byte, timeout time.Duration, done func(transport.Reply)) {
				w.call(id, to, kind, parts, timeout, done)
			},
			Timeout: func(ring.NodeID) time.Duration { return 100 * time.Millisecond },
			Deliver: w.deliver,
		})
	}
	for a := range w.nodes {
		for b := range w.nodes {
			if a != b {
				w.links[[2]ring.NodeID{a, b}] = &link{up: true}
				w.nodes[a].Up(b, w.link)
			}
		}
	}
	return w
}

func nodeID(i int) ring.NodeID { return ring.NodeID(fmt.Sprint("node", i)) }

func (w *harness) node(i int) *Service { return w.nodes[nodeID(i)] }

func (w *harness) deliver(to *Topic, m Message) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range to.Subscribers {
		w.got[s] = append(w.got[s], string(m.Payload[:min(len(m.Payload), 20)]))
	}
}

// received returns what a subscriber has received.
func (w *harness) received(s *Subscriber) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	got := w.got[s]
	delete(w.got, s)
	return got
}

// cut breaks a connection, or heals it.
func (w *harness) cut(from, to int, cut bool) {
	l := w.links[[2]ring.NodeID{nodeID(from), nodeID(to)}]
	w.mu.Lock()
	changed := l.up == cut
	if l.up = !cut; cut {
		l.breaks++
	}
	w.mu.Unlock()
	switch {
	case changed && cut:
		w.node(from).Down(nodeID(to))
	case changed:
		w.node(from).Up(nodeID(to), w.link)
	}
}

// call carries a request as the transport does.
func (w *harness) call(
	from, to ring.NodeID, kind uint8, parts [][]byte, timeout time.Duration, done func(transport.Reply),
) {
	payload := slices.Concat(parts...)
	w.mu.Lock()
	l := w.links[[2]ring.NodeID{from, to}]
	if !l.up {
		w.mu.Unlock()
		done(transport.Reply{Err: transport.ErrNotSent})
		return
	}
	breaks := l.breaks
	latency := time.Duration(w.rng.IntN(2000)) * time.Microsecond
	at := time.Now().Add(latency)
	if len(payload) <= transport.MaxShort { // these keep their order
		if !at.After(l.arrival) {
			at = l.arrival.Add(1)
		}
		l.arrival = at
	}
	back := time.Duration(w.rng.IntN(2000)) * time.Microsecond
	w.mu.Unlock()
	var once sync.Once
	finish := func(r transport.Reply) { once.Do(func() { done(r) }) }
	whole := func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return l.up && l.breaks == breaks
	}
	var arrive func()
	arrive = func() {
		if !whole() {
			finish(transport.Reply{Err: transport.ErrLost})
			return
		}
		w.mu.Lock()
		stopped := to == w.stopped || from == w.stopped
		if stopped {
			w.held = append(w.held, arrive)
		}
		w.mu.Unlock()
		if stopped {
			return
		}
		err := w.nodes[to].serve(from, kind, payload, func(answer []byte) {
			time.AfterFunc(back, func() {
				if whole() {
					finish(transport.Reply{Payload: answer})
				} else {
					finish(transport.Reply{Err: transport.ErrLost})
				}
			})
		})
		if errors.Is(err, errGap) {
			finish(transport.Reply{Status: statusRefused})
		} else if err != nil {
			w.t.Error(err)
		}
	}
	time.AfterFunc(time.Until(at), arrive)
	if timeout == 0 {
		timeout = 2 * time.Second
	}
	time.AfterFunc(timeout, func() { finish(transport.Reply{Err: transport.ErrTimeout}) })
}

// publish publishes at a node and returns the number of receivers.
func (w *harness) publish(node int, k Kind, channel, payload string) int64 {
	counted := make(chan int64, 1)
	m := Message{Kind: k, Channel: []byte(channel), Payload: []byte(payload)}
	n, all := w.node(node).Publish(m, func(n int64) { counted <- n })
	if !all {
		n = <-counted
	}
	return n
}

// subscribe subscribes a client at a node, and returns when the client would have its reply.
func (w *harness) subscribe(node int, s *Subscriber, k Kind, name string) {
	w.node(node).Subscribe(s, k, name)
	known := make(chan struct{})
	if !w.node(node).Propagated(func() { close(known) }) {
		<-known
	}
}

// A client with a reply to SUBSCRIBE gets every message that is published afterwards, through any node, once, and each
// publisher's in order; each publish counts all receivers.
func TestEveryMessageArrivesOnce(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			w := newHarness(t, seed, 3)
			rng := rand.New(rand.NewPCG(seed, 1))
			type client struct {
				Subscriber
				node int
				has  map[[2]string]bool
			}
			clients := make([]client, 6)
			for i := range clients {
				clients[i] = client{node: i % 3, has: map[[2]string]bool{}}
			}
			kinds := map[string]Kind{
				"channel": Channel, "pattern": Pattern, "shard": Shard,
			}
			for step := range 300 {
				c := &clients[rng.IntN(len(clients))]
				topic := [2]string{"channel", fmt.Sprint("ch", rng.IntN(4))}
				if rng.IntN(4) == 0 {
					topic = [2]string{"shard", topic[1]}
				} else if rng.IntN(4) == 0 {
					topic = [2]string{"pattern", []string{"*", "ch*", "ch[12]"}[rng.IntN(3)]}
				}
				switch rng.IntN(4) {
				case 0:
					if c.has[topic] {
						w.node(c.node).Unsubscribe(&c.Subscriber, kinds[topic[0]], topic[1])
						delete(c.has, topic)
						break
					}
					w.subscribe(c.node, &c.Subscriber, kinds[topic[0]], topic[1])
					c.has[topic] = true
				case 1:
					time.Sleep(time.Duration(rng.IntN(2)*rng.IntN(12_000)) * time.Millisecond) // fake time
				default:
					kind, channel := Channel, fmt.Sprint("ch", rng.IntN(4))
					if rng.IntN(4) == 0 {
						kind = Shard
					}
					payload := fmt.Sprint("message ", step)
					if n := w.publish(rng.IntN(3), kind, channel, payload); true {
						synctest.Wait()
						want := int64(0)
						for i := range clients {
							c, mine := &clients[i], 0
							for topic := range c.has {
								if topic[1] == channel && kinds[topic[0]] == kind ||
									kind == Channel && topic[0] == "pattern" &&
										(topic[1] != "ch[12]" || channel == "ch1" || channel == "ch2") {
									mine++
								}
							}
							got := w.received(&c.Subscriber)
							if !slices.Equal(got, slices.Repeat([]string{payload}, mine)) {
								t.Fatalf("seed %d, step %d: client %d with %v got %q of %s to %s",
									seed, step, i, c.has, got, payload, channel)
							}
							want += int64(mine)
						}
						if n != want {
							t.Fatalf("seed %d, step %d: %d receivers of a message to %s, want %d",
								seed, step, n, channel, want)
						}
					}
				}
			}
		})
	}
}

// Messages of one publisher stay in order, whether it waits for their receivers or not, and whatever their length.
func TestOrderOfPublisher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 1, 2)
		var s Subscriber
		w.subscribe(1, &s, Channel, "c")
		var want []string
		rng := rand.New(rand.NewPCG(1, 1))
		var publishers sync.WaitGroup
		for i := range 2000 {
			name := fmt.Sprintf("%-20d", i)
			want = append(want, name)
			payload := make([]byte, len(name)+rng.IntN(2)*rng.IntN(2)*rng.IntN(2)*rng.IntN(2)*(80<<10))
			copy(payload, name)
			publishers.Add(1)
			m := Message{Kind: Channel, Channel: []byte("c"), Payload: payload}
			if _, all := w.node(0).Publish(m, func(int64) { publishers.Done() }); all {
				publishers.Done()
			}
		}
		publishers.Wait()
		if got := w.received(&s); !slices.Equal(got, want) {
			t.Errorf("%d messages, want %d: %q", len(got), len(want), got[:min(len(got), 20)])
		}
	})
}

// Connections that break repeat no message. When all is well again all arrive.
func TestBrokenConnections(t *testing.T) {
	for seed := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			w := newHarness(t, seed, 3)
			rng := rand.New(rand.NewPCG(seed, 1))
			subscribers := make([]Subscriber, 3)
			for i := range subscribers {
				w.subscribe(i, &subscribers[i], Channel, "c")
			}
			last := [3]int{-1, -1, -1}
			check := func() {
				for i := range subscribers {
					for _, text := range w.received(&subscribers[i]) {
						var n int
						if _, err := fmt.Sscan(text, &n); err != nil || n <= last[i] {
							t.Fatalf("seed %d: subscriber %d got %q behind %d", seed, i, text, last[i])
						}
						last[i] = n
					}
				}
			}
			for i := range 300 {
				from := rng.IntN(3)
				w.cut(from, (from+1+rng.IntN(2))%3, rng.IntN(2) == 0)
				w.publish(0, Channel, "c", fmt.Sprint(i))
				time.Sleep(time.Duration(rng.IntN(300)) * time.Millisecond) // fake time
				check()
			}
			for from := range 3 {
				for to := range 3 {
					if from != to {
						w.cut(from, to, false)
					}
				}
			}
			if n := w.publish(0, Channel, "c", "1000"); n != 3 {
				t.Errorf("seed %d: %d receivers when all is well", seed, n)
			}
			check()
			if last != [3]int{1000, 1000, 1000} {
				t.Errorf("seed %d: the last that arrived were %v", seed, last)
			}
		})
	}
}

// A paused node delays publishers once, and subscribers for at most a lease.
func TestStoppedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 1, 2)
		var here, there Subscriber
		w.subscribe(0, &here, Channel, "c")
		w.subscribe(1, &there, Channel, "c")
		w.publish(1, Channel, "c", "node 1 follows node 0 from here on")
		w.publish(0, Channel, "c", "and node 0 node 1")
		time.Sleep(time.Second) // fake time
		w.mu.Lock()
		w.stopped = nodeID(1)
		w.mu.Unlock()
		begun := time.Now()
		for range 100 {
			w.publish(0, Channel, "c", "x")
		}
		if took := time.Since(begun); took > 150*time.Millisecond {
			t.Errorf("100 messages took %s", took)
		}
		begun = time.Now()
		w.subscribe(0, &here, Channel, "new")
		if took := time.Since(begun); took < renewal || took > lease {
			t.Errorf("subscribing took %s", took)
		}
		w.mu.Lock()
		w.stopped = ""
		w.mu.Unlock()
		for _, arrive := range w.held {
			arrive()
		}
		time.Sleep(2 * lease) // fake time
		if n := w.publish(0, Channel, "c", "x"); n != 2 {
			t.Errorf("%d receivers after the pause", n)
		}
	})
}

// No message is missed around the time at which a node stops following.
func TestEndOfFollowing(t *testing.T) {
	for after := followFor - lease; after < followFor+2*lease; after += 25 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			w := newHarness(t, uint64(after), 2)
			w.publish(0, Channel, "c", "begins to follow")
			time.Sleep(after) // fake time
			var s Subscriber
			w.subscribe(1, &s, Channel, "c")
			if n := w.publish(0, Channel, "c", "x"); n != 1 {
				t.Errorf("%s after the last message: %d receivers, want 1", after, n)
			}
		})
	}
}
