package main

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// threeAndFive returns clusters with as many nodes as replicas, and with more.
func (f *fleet) threeAndFive() []contestant {
	nodes := func(suffix string, n, offset int) []contestant {
		start := func(path string, port int) (*system, error) { return f.startNodes(path, port+offset, n) }
		return f.kindreds(suffix, 0, start)
	}
	return append(nodes(", three nodes", 3, 0), nodes(", five nodes", 5, 20)...)
}

// readsAcrossSlots measures reads of 20 keys, of which the popular ones keep being written.
func (f *fleet) readsAcrossSlots() contest {
	ctx := context.Background()
	gets := func(p redis.Pipeliner) redis.Pipeliner {
		for _, key := range popularKeys(20) {
			p.Get(ctx, key)
		}
		return p
	}
	mgets := func(p redis.Pipeliner, n int) redis.Pipeliner {
		for range n {
			p.MGet(ctx, popularKeys(20)...)
		}
		return p
	}
	return contest{
		title: "Reads across slots", interleaved: true,
		contestants: f.threeAndFive(),
		rounds: []round{{
			f.readRate("20 GETs", func(c *redis.Client) redis.Pipeliner { return gets(c.Pipeline()) }),
			f.readRate("the same in MULTI", func(c *redis.Client) redis.Pipeliner { return gets(c.TxPipeline()) }),
			f.readRate("MGET of 20", func(c *redis.Client) redis.Pipeliner { return mgets(c.Pipeline(), 1) }),
			f.readRate("five of those", func(c *redis.Client) redis.Pipeliner { return mgets(c.Pipeline(), 5) }),
		}},
	}
}

// popularKeys draws from 100,000 keys, the n-th with a probability proportional to 1/n.
func popularKeys(n int) (keys []string) {
	for range n {
		keys = append(keys, numbered(int(math.Pow(100_000, rand.Float64()))))
	}
	return keys
}

// readRate has ten clients repeat a pipeline, while five others each set a key every 10 ms.
func (f *fleet) readRate(name string, build func(*redis.Client) redis.Pipeliner) step {
	const readers, writers = 10, 5
	measure := func(s *system) (float64, error) {
		var errs [readers + writers]error
		var reads atomic.Int64
		var running sync.WaitGroup
		ctx, began, lasts := context.Background(), time.Now(), time.Duration(f.scale(600))*time.Millisecond
		for i := range errs {
			running.Go(func() {
				c := connect(s.processes[i%len(s.processes)].port)
				defer c.Close()
				for tick := time.Tick(10 * time.Millisecond); errs[i] == nil && time.Since(began) < lasts; {
					if i >= readers {
						errs[i] = c.Set(ctx, popularKeys(1)[0], value, 0).Err()
						<-tick
					} else if errs[i] = execAll(ctx, build(c)); errs[i] == nil {
						reads.Add(1)
					}
				}
			})
		}
		running.Wait()
		return float64(reads.Load()) / time.Since(began).Seconds(), errors.Join(errs[:]...)
	}
	return step{column: column{table: "pipelines /s", name: name}, measure: measure, bursts: 3, defersNothing: true}
}

// execAll runs a pipeline, in which an absent key is no error.
func execAll(ctx context.Context, p redis.Pipeliner) error {
	commands, _ := p.Exec(ctx) // each has its own error
	for _, c := range commands {
		if err := c.Err(); err != nil && !errors.Is(err, redis.Nil) {
			return err
		}
	}
	return nil
}
