package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
)

// large repeatedly sets and gets a 100 MB value, and measures the effect on other clients.
func (w *testCluster) large() (r recovery, err error) {
	const times = 5
	value := make([]byte, w.scale(100_000_000))
	r.name, r.amount = "no recovery: a client sets and gets a large value",
		fmt.Sprintf("%d MB, %d times", len(value)/1e6, times)
	r.healthy, err = w.healthy()
	if err != nil {
		return r, err
	}
	c := redis.NewClient(&redis.Options{
		Addr: fmt.Sprint("127.0.0.1:", w.port(0)), MaxRetries: -1, ReadTimeout: time.Minute,
	})
	ctx := context.Background()
	defer c.Close()
	began := time.Now()
	r.during, err = w.watch(func() error {
		for range times {
			set := c.Set(ctx, "large", value, 0).Err()
			got, err := c.Get(ctx, "large").Result()
			err = errors.Join(set, err)
			if err != nil {
				return err
			}
			if len(got) != len(value) {
				r.lost++
			}
		}
		return nil
	})
	r.took = time.Since(began)
	return r, errors.Join(err, c.Del(ctx, "large").Err(), w.system.settle(1))
}
