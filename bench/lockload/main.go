// Lockload takes and releases locks on Kindred or etcd, and prints the pairs per second. Each client has a lock of its
// own. It is a separate module, so that Kindred does not depend on etcd's client.
//
//	lockload [-clients N] [-for DURATION] commands|script|etcd ADDRESS...
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	etcd "go.etcd.io/etcd/client/v3"
)

// cycle takes a lock and releases it.
type cycle func(ctx context.Context, key, token string) error

var errNotHeld = errors.New("a lock was not taken, or not released")

const lease = 10 * time.Minute

func main() {
	clients := flag.Int("clients", 50, "the number of clients")
	duration := flag.Duration("for", 5*time.Second, "how long to measure")
	flag.Parse()
	if flag.NArg() < 2 {
		log.Fatal("usage: lockload [-clients N] [-for DURATION] commands|script|etcd ADDRESS...")
	}
	ctx, cancel := context.WithTimeout(context.Background(), *duration+time.Minute)
	defer cancel()
	var cycles []cycle
	for _, address := range flag.Args()[1:] {
		if flag.Arg(0) == "etcd" {
			cycles = append(cycles, onEtcd(ctx, address))
		} else {
			cycles = append(cycles, onKindred(address, *clients, flag.Arg(0) == "script"))
		}
	}
	run(ctx, cycles, *clients, *duration/5) // warm-up
	fmt.Println(run(ctx, cycles, *clients, *duration))
}

// run spreads the clients over the nodes, and returns the cycles per second.
func run(ctx context.Context, nodes []cycle, clients int, duration time.Duration) float64 {
	var count atomic.Int64
	var running sync.WaitGroup
	began := time.Now()
	for i := range clients {
		running.Go(func() {
			for key := fmt.Sprint("lock:", i); time.Since(began) < duration; {
				if err := nodes[i%len(nodes)](ctx, key, fmt.Sprint(count.Add(1))); err != nil {
					log.Fatal(err)
				}
			}
		})
	}
	running.Wait()
	return float64(count.Load()) / time.Since(began).Seconds()
}

var release = redis.NewScript(`return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0`)

func onKindred(address string, connections int, script bool) cycle {
	c := redis.NewClient(&redis.Options{Addr: address, PoolSize: connections, MaxRetries: -1})
	return func(ctx context.Context, key, token string) error {
		if taken, err := c.SetNX(ctx, key, token, lease).Result(); !taken {
			return errors.Join(errNotHeld, err)
		}
		var reply *redis.Cmd
		if script {
			reply = release.Run(ctx, c, []string{key}, token)
		} else {
			reply = c.Do(ctx, "DELIFEQ", key, token)
		}
		if released, err := reply.Bool(); !released {
			return errors.Join(errNotHeld, err)
		}
		return nil
	}
}

// onEtcd uses one transaction for each half, and one lease for all. That is less work than etcd's own Mutex does.
func onEtcd(ctx context.Context, address string) cycle {
	c, err := etcd.New(etcd.Config{Endpoints: []string{address}})
	if err != nil {
		log.Fatal(err)
	}
	granted, err := c.Grant(ctx, int64(lease.Seconds()))
	if err != nil {
		log.Fatal(err)
	}
	commit := func(ctx context.Context, condition etcd.Cmp, op etcd.Op) error {
		if r, err := c.Txn(ctx).If(condition).Then(op).Commit(); err != nil || !r.Succeeded {
			return errors.Join(errNotHeld, err)
		}
		return nil
	}
	return func(ctx context.Context, key, token string) error {
		free := etcd.Compare(etcd.CreateRevision(key), "=", 0)
		if err := commit(ctx, free, etcd.OpPut(key, token, etcd.WithLease(granted.ID))); err != nil {
			return err
		}
		return commit(ctx, etcd.Compare(etcd.Value(key), "=", token), etcd.OpDelete(key))
	}
}
