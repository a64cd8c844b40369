package keyspace

import (
	"math"
	"testing"
)

func TestExpiryKeepsUpWithNewDeadlines(t *testing.T) {
	const overdue = 1_000_000
	for _, added := range []int{0, 100, 1000, 4000} { // by clients, during each batch
		pace, deadlines := expirePace{lowest: math.MaxInt64}, overdue
		for range 1000 {
			batch := pace.next(int64(deadlines))
			deadlines += added - batch
			if batch > max(added, expireBatch) || deadlines > overdue+added {
				t.Fatalf("%d added: a batch of %d leaves %d deadlines", added, batch, deadlines)
			}
		}
	}
}
