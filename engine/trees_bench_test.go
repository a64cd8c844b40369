//go:build unix

package engine

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/summary"
)

// BenchmarkTrees commits 150-byte rows of a million keys as a shard does, with and without Merkle tree maintenance:
// leaves, journal, summary rows and in-memory trees. An op is one key, and includes compactions.
func BenchmarkTrees(b *testing.B) {
	for _, size := range []int{1, 16, 256} {
		for _, trees := range []bool{false, true} {
			b.Run(fmt.Sprintf("batch=%d/trees=%t", size, trees), func(b *testing.B) {
				s := benchStore(b)
				sums := &s.shards.Batches()[0].Summaries
				names, stored := benchNames(), make([]byte, 150)
				changes := make([]summary.Change, 0, size)
				var rowKey []byte
				b.ReportAllocs()
				b.ResetTimer()
				began := processorTime(b)
				for n, seq := 0, uint64(1); n < b.N; n, seq = n+size, seq+1 {
					batch := s.disk.NewBatch()
					changes = changes[:0]
					for range size {
						key := object.Key{Name: names[rand.IntN(len(names))]}
						rowKey = row.AppendKey(rowKey[:0], key)
						if err := batch.Set(rowKey, stored); err != nil {
							b.Fatal(err)
						}
						if trees {
							before, after := causal.Digest(seq), causal.Digest(seq+1)
							changes = append(changes, summary.Change{
								Slot: key.Slot(), Bucket: uint8(merkle.PositionOf(key).Bucket()),
								Leaf: merkle.Leaf(key, before) ^ merkle.Leaf(key, after),
							})
						}
					}
					if trees {
						if err := sums.Stage(batch, seq, changes); err != nil {
							b.Fatal(err)
						}
					}
					if err := s.disk.ApplyLazily(batch); err != nil {
						b.Fatal(err)
					}
					if trees {
						sums.Publish(seq, changes)
					}
					if err := batch.Close(); err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(processorTime(b)-began)/float64(b.N), "cpu-ns/op")
			})
		}
	}
}

// processorTime is what the process has used of processors, which other work on the machine does not make longer.
func processorTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
