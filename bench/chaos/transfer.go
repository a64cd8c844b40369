//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/gomodule/redigo/redis"
)

// These clients transfer amounts between accounts in transactions. Transactions are atomic whatever the reply and
// whichever node fails, so the accounts must always sum to zero.
const (
	transferClients = 4
	accounts        = 40
)

func account(i int) string { return fmt.Sprint("account:", i) }

// runTransfers makes transfers until ctx ends.
func (w *harness) runTransfers(ctx context.Context, index int) {
	rng := rand.New(rand.NewPCG(w.plan.seed, uint64(index)+5000))
	for ctx.Err() == nil {
		if conn := w.dialAny(rng); conn != nil {
			for err := error(nil); err == nil && ctx.Err() == nil && rng.IntN(50) > 0; {
				err = transfer(conn, account(rng.IntN(accounts)), account(rng.IntN(accounts)), 1+rng.IntN(9))
				time.Sleep(time.Duration(rng.Int64N(int64(thinkTime))))
			}
			_ = conn.Close() // it may be broken
		}
		time.Sleep(thinkTime)
	}
}

func transfer(conn redis.Conn, from, to string, amount int) error {
	for _, command := range [][]any{{"MULTI"}, {"DECRBY", from, amount}, {"INCRBY", to, amount}} {
		if err := conn.Send(command[0].(string), command[1:]...); err != nil {
			return err
		}
	}
	_, err := conn.Do("EXEC")
	return err
}

// verifySum checks through each node that the accounts sum to zero.
func (w *harness) verifySum() error {
	keys := make([]any, accounts)
	for i := range keys {
		keys[i] = account(i)
	}
	for _, n := range w.running() {
		err := w.await("no transaction is partially applied", func() error {
			reply, err := n.call("MGET", keys...)
			amounts, err := redis.Ints(reply, err)
			sum := 0
			for _, amount := range amounts {
				sum += amount
			}
			if err == nil && sum != 0 {
				err = fmt.Errorf("through %s the accounts add up to %d: %d", n, sum, amounts)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	w.logf("verified: %d accounts", accounts)
	return nil
}
