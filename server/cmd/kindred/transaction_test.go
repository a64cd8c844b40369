package main

import (
	"errors"
	"testing"

	goredis "github.com/redis/go-redis/v9"
)

// A transaction of go-redis takes effect as a whole, or not at all when a watched key has changed.
func TestTransactionOfGoRedis(t *testing.T) {
	t.Parallel()
	n := serve(t, t.TempDir())
	for _, port := range []int{0, clusterPort} {
		for _, protocol := range []int{2, 3} {
			c := goredis.NewClient(&goredis.Options{Addr: n.address(port), Protocol: protocol, PoolSize: 1})
			ctx := t.Context()
			if err := c.Set(ctx, "n", 1, 0).Err(); err != nil {
				t.Fatal(err)
			}
			incremented := func(p goredis.Pipeliner) error {
				p.Incr(ctx, "n")
				p.Set(ctx, "other", "x", 0)
				return nil
			}
			if out, err := c.TxPipelined(ctx, incremented); err != nil || len(out) != 2 ||
				out[0].(*goredis.IntCmd).Val() != 2 {
				t.Errorf("RESP%d: a transaction ends in %v, %v", protocol, out, err)
			}
			err := c.Watch(ctx, func(tx *goredis.Tx) error {
				tx.Set(ctx, "n", 5, 0)
				_, err := tx.TxPipelined(ctx, incremented)
				return err
			}, "n")
			if !errors.Is(err, goredis.TxFailedErr) {
				t.Errorf("RESP%d: a transaction on a changed key ends in %v", protocol, err)
			}
			if got, err := c.Get(ctx, "n").Result(); got != "5" || err != nil {
				t.Errorf("RESP%d: n is %q, %v", protocol, got, err)
			}
			if err := c.Close(); err != nil {
				t.Error(err)
			}
		}
	}
}
