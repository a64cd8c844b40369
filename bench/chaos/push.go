//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"
)

// Workloads that receive push messages during faults: subscribers, and clients with client-side caches.
const (
	publishers     = 3
	listeners      = 5
	cachingClients = 4
	cachedKeys     = 2000 // enough that most are not rewritten after the last fault
	channelName    = "news"
	// quiet is how long a subscriber waits for a message before it moves to another node.
	quiet = 3 * time.Second
	// maxStay is how long a subscriber stays with one node at most.
	maxStay = 30 * time.Second
	// maxStaleness is how long after the last fault a client may still cache a stale value. Nodes detect a lost peer
	// sooner than that.
	maxStaleness = 10 * time.Second
)

// dialAny connects to a random running node, or returns nil.
func (w *harness) dialAny(rng *rand.Rand) redis.Conn {
	nodes := w.running()
	if len(nodes) == 0 {
		return nil
	}
	conn, err := dial(nodes[rng.IntN(len(nodes))].server())
	if err != nil {
		return nil
	}
	return conn
}

// publish publishes increasing numbers until ctx ends. Each connection counts as a separate publisher, because messages
// are ordered only through one node.
func (w *harness) publish(ctx context.Context, index int) {
	rng := rand.New(rand.NewPCG(w.plan.seed, uint64(index)+2000))
	var conn redis.Conn
	for n, number := 0, 0; ctx.Err() == nil; number++ {
		if conn == nil {
			conn = w.dialAny(rng)
			if conn == nil {
				time.Sleep(thinkTime)
				continue
			}
			n++
		}
		if _, err := conn.Do("PUBLISH", channelName, fmt.Sprintf("%d.%d %d", index, n, number)); err != nil {
			_ = conn.Close() // the message may have been published, so it is not resent
			conn = nil
		}
		time.Sleep(time.Duration(rng.Int64N(int64(thinkTime))))
	}
	if conn != nil {
		_ = conn.Close()
	}
}

// listen subscribes until ctx ends, checking that each publisher's messages arrive in order and at most once.
func (w *harness) listen(ctx context.Context, index int) {
	rng := rand.New(rand.NewPCG(w.plan.seed, uint64(index)+3000))
	for ctx.Err() == nil {
		conn := w.dialAny(rng)
		if conn == nil {
			time.Sleep(thinkTime)
			continue
		}
		sub := redis.PubSubConn{Conn: conn}
		heard := map[string]int{}
		until := time.Now().Add(time.Duration(rng.Int64N(int64(maxStay))))
		for err := sub.Subscribe(channelName); err == nil && ctx.Err() == nil && time.Now().Before(until); {
			switch got := sub.ReceiveWithTimeout(quiet).(type) {
			case error:
				err = got
			case redis.Message:
				var publisher string
				var number int
				if _, err := fmt.Sscan(string(got.Data), &publisher, &number); err != nil {
					w.violate(violation{Rule: "a message is not what was published", Text: fmt.Sprintf("%q", got.Data)})
				}
				if last, before := heard[publisher]; before && number <= last {
					w.violate(violation{
						Rule: "a message comes twice, or out of order",
						Text: fmt.Sprintf("%d of %s after %d", number, publisher, last),
					})
				}
				heard[publisher] = number
			}
		}
		_ = conn.Close()
	}
}

// cachingClient caches the values it reads until CLIENT TRACKING invalidates them.
type cachingClient struct {
	w *harness

	mu         sync.Mutex        // guards the fields below
	cache      map[string]string // "" while the read is in flight
	generation int               // counts connections, to ignore invalidations from earlier ones
}

// run reads and writes until ctx ends, and processes invalidations until over is closed.
func (k *cachingClient) run(ctx context.Context, over <-chan struct{}, index int) {
	rng := rand.New(rand.NewPCG(k.w.plan.seed, uint64(index)+4000))
	for ctx.Err() == nil {
		reader, invalidations := k.connect(rng)
		if reader == nil {
			time.Sleep(thinkTime)
			continue
		}
		for ctx.Err() == nil && k.step(reader, rng) {
			time.Sleep(time.Duration(rng.Int64N(int64(thinkTime))))
		}
		if ctx.Err() != nil {
			go func() { // closing reader now would end tracking
				<-over
				_ = reader.Close()
				_ = invalidations.Close()
			}()
			return
		}
		k.forget()
		_ = reader.Close()
		_ = invalidations.Close()
	}
}

// connect opens two connections to one node: one for reads, and one to which its invalidations are redirected.
func (k *cachingClient) connect(rng *rand.Rand) (reader, invalidations redis.Conn) {
	nodes := k.w.running()
	if len(nodes) == 0 {
		return nil, nil
	}
	server := nodes[rng.IntN(len(nodes))].server()
	invalidations, err := dial(server)
	if err != nil {
		return nil, nil
	}
	reader, err = dial(server)
	if err != nil {
		_ = invalidations.Close()
		return nil, nil
	}
	id, err := redis.Int(invalidations.Do("CLIENT", "ID"))
	listening := redis.PubSubConn{Conn: invalidations}
	if err == nil {
		err = listening.Subscribe("__redis__:invalidate")
	}
	if err == nil {
		err, _ = listening.ReceiveWithTimeout(clientTimeout).(error)
	}
	if err == nil {
		_, err = reader.Do("CLIENT", "TRACKING", "ON", "REDIRECT", id)
	}
	if err != nil {
		_ = reader.Close()
		_ = invalidations.Close()
		return nil, nil
	}
	go k.listen(invalidations, k.forget())
	return reader, invalidations
}

// forget clears the cache and starts a new generation.
func (k *cachingClient) forget() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.cache = map[string]string{}
	k.generation++
	return k.generation
}

// listen processes invalidations. If their connection fails, it disables the cache.
func (k *cachingClient) listen(invalidations redis.Conn, generation int) {
	for {
		reply, err := redis.ReceiveWithTimeout(invalidations, 0)
		k.mu.Lock()
		if k.generation != generation {
			k.mu.Unlock()
			return
		}
		message, _ := reply.([]any)
		if err != nil {
			k.cache, k.generation = nil, k.generation+1
			k.mu.Unlock()
			return
		}
		if len(message) == 3 && flat(message[0]) == "message" {
			keys, some := message[2].([]any)
			for _, key := range keys {
				delete(k.cache, string(key.([]byte)))
			}
			if !some {
				clear(k.cache)
			}
		}
		k.mu.Unlock()
	}
}

// step writes a key through a random node, or reads one. It returns false if the client must reconnect.
func (k *cachingClient) step(reader redis.Conn, rng *rand.Rand) bool {
	key := fmt.Sprint("kept:", rng.IntN(cachedKeys))
	if rng.IntN(4) == 0 {
		if conn := k.w.dialAny(rng); conn != nil {
			_, _ = conn.Do("SET", key, rng.Uint64()) // if it takes effect, readers must be notified
			_ = conn.Close()
		}
		return true
	}
	k.mu.Lock()
	if k.cache == nil {
		k.mu.Unlock()
		return false
	}
	k.cache[key] = ""
	k.mu.Unlock()
	value, err := redis.String(reader.Do("GET", key))
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, unchanged := k.cache[key]; unchanged && err == nil {
		k.cache[key] = value
	} else {
		delete(k.cache, key)
	}
	_, refused := err.(redis.Error)
	return err == nil || err == redis.ErrNil || refused
}

// verify compares the cache with the keys' final values, and returns its size.
func (k *cachingClient) verify(left map[string]string) int {
	k.mu.Lock()
	defer k.mu.Unlock()
	for key, value := range k.cache {
		if value != left[key] {
			k.w.violate(violation{
				Key: key, Rule: "a client caches a stale value",
				Text: fmt.Sprintf("%s, and the key is %s", value, left[key]),
			})
		}
	}
	return len(k.cache)
}

// verifyCaches verifies all caches after maxStaleness.
func (w *harness) verifyCaches(all []*cachingClient) error {
	if err := w.sleep(maxStaleness); err != nil {
		return err
	}
	left, kept := map[string]string{}, 0
	err := w.await("every cached key can be read", func() error {
		conn, err := dial(w.running()[0].server())
		if err != nil {
			return err
		}
		defer conn.Close()
		for i := range cachedKeys {
			key := fmt.Sprint("kept:", i)
			left[key], err = redis.String(conn.Do("GET", key))
			if err != nil && err != redis.ErrNil {
				return err
			}
		}
		return nil
	})
	for _, k := range all {
		kept += k.verify(left)
	}
	w.logf("verified: %d cached values", kept)
	return err
}
