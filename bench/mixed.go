package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// mixedPipelines measures pipelines that alternate between commands that run in different ways, as those of a
// multiplexing client do.
func (f *fleet) mixedPipelines() contest {
	const script = "eval return(redis.call('incr',KEYS[1])) 1 a#"
	var steps round
	for _, clients := range []int{3, 60} {
		steps = append(steps,
			f.pairRate(clients, "script, EXPIRE", script, "expire a# 600"),
			f.pairRate(clients, "script, GET", script, "get %"),
			f.pairRate(clients, "MSET, EXPIRE", "mset a# 1 b# 1", "expire b# 600"),
			f.pairRate(clients, "MGET, GET", "mget a# b#", "get %"),
			f.pairRate(clients, "SET, PUBLISH", "set a# 1", "publish news #"))
	}
	return contest{title: "Mixed pipelines", interleaved: true, contestants: f.threeAndFive(), rounds: []round{steps}}
}

// pairRate has clients send pipelines of 32 pairs. # stands for a random number of the pair, and % for a popular key.
func (f *fleet) pairRate(clients int, name string, pair ...string) step {
	const depth = 32
	measure := func(s *system) (float64, error) {
		var pairs atomic.Int64
		var running sync.WaitGroup
		ctx, began, lasts := context.Background(), time.Now(), time.Duration(f.scale(400))*time.Millisecond
		errs := make([]error, clients)
		for i := range errs {
			running.Go(func() {
				c := connect(s.processes[i%len(s.processes)].port)
				defer c.Close()
				for ; errs[i] == nil && time.Since(began) < lasts; pairs.Add(depth) {
					p := c.Pipeline()
					for range depth {
						number := fmt.Sprint(rand.N(100_000))
						for _, line := range pair {
							p.Do(ctx, filledIn(line, number)...)
						}
					}
					errs[i] = execAll(ctx, p)
				}
			})
		}
		running.Wait()
		return float64(pairs.Load()) / time.Since(began).Seconds(), errors.Join(errs...)
	}
	table := fmt.Sprintf("pairs /s, %d clients", clients)
	return step{column: column{table: table, name: name}, measure: measure, bursts: 2, defersNothing: true}
}

func filledIn(line, number string) (args []any) {
	for word := range strings.FieldsSeq(strings.ReplaceAll(line, "#", number)) {
		if word == "%" {
			word = popularKeys(1)[0]
		}
		args = append(args, word)
	}
	return args
}
