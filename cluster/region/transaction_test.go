package region_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Transfers between accounts run in all regions at once, through all nodes, while readers add up the balances.
func TestTransactionsArriveWhole(t *testing.T) {
	simulate(t, func(w *world) {
		a, _, c := w.linked(3), w.linked(1), w.linked(5)
		w.delay(a, c, 600*time.Millisecond)
		for i, from := range c.Nodes { // so that the replicas of different keys get a transaction at different times
			for j, to := range c.Nodes {
				w.net.SetDelay(from.Host, to.Host, time.Duration(1+(i*3+j*j)%7)*time.Millisecond)
			}
		}
		var clients sync.WaitGroup
		var audits atomic.Int64
		end := time.Now().Add(12 * time.Second)
		for i := range 4 * len(w.sites) {
			s, rng := w.sites[i/4], rand.New(rand.NewPCG(uint64(i), 0))
			clients.Go(func() {
				for ; time.Now().Before(end); time.Sleep(time.Duration(rng.IntN(60)) * time.Millisecond) { // fake time
					node := rng.IntN(len(s.Nodes))
					if i%4 == 0 {
						s.at(node, transfer(rng))
					} else if sum, ok := audit(s, node); ok {
						if audits.Add(1); sum != 0 {
							w.t.Errorf("region %s sees a total of %d", s.name, sum)
							return
						}
					}
				}
			})
		}
		clients.Wait()
		if audits.Load() < 500 || c.link(a).Writes < 100 {
			w.t.Errorf("only %d audits and %d transfers", audits.Load(), c.link(a).Writes)
		}
	})
}

const accounts = 4

func transfer(rng *rand.Rand) string {
	from, amount := rng.IntN(accounts), 1+rng.IntN(1000)
	to := (from + 1 + rng.IntN(accounts-1)) % accounts
	return fmt.Sprintf("MULTI; DECRBY account%d %d; INCRBY account%d %d; EXEC", from, amount, to, amount)
}

func audit(s *site, node int) (sum int, ok bool) {
	reply := s.at(node, "MULTI; MGET account0 account1 account2 account3; EXEC")
	for balance := range strings.FieldsSeq(strings.Trim(reply, "[]")) {
		n, _ := strconv.Atoi(balance)
		sum += n
	}
	return sum, reply[0] == '['
}
