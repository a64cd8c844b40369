package summary

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
)

// TestTurnsOfSummaries stages many changes of a single slot. A range deletion makes every read of the memtable slower
// that it is in, so the journal is not cut before it is worth it, but then it is.
func TestTurnsOfSummaries(t *testing.T) {
	d, err := disk.Open(disk.Options{
		FS: disk.Files, Now: time.Now, Random: rand.New(rand.NewPCG(1, 2)), Logger: slog.New(slog.DiscardHandler),
		Fatal: func(err error) { t.Error(err) },
	}, func(*disk.Disk) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	sums := Shard{End: object.Slots, TurnWorth: turnWorth}
	const batch = 4 * writeBackShare
	deletions, staged := 0, 0
	for seq := uint64(1); staged < 4*turnWorth; seq++ {
		b := d.NewBatch()
		changes := make([]Change, batch)
		if err := sums.Stage(b, seq, changes); err != nil {
			t.Fatal(err)
		}
		sums.Publish(seq, changes)
		staged += batch
		if !sums.turnActive {
			deletions++
		}
		if err := b.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if want := staged / turnWorth; deletions < want-1 || deletions > want {
		t.Errorf("%d range deletions in %d changes", deletions, staged)
	}
}

// TestSummaryOfEarlierFormat reads a row from before tombstones were counted.
func TestSummaryOfEarlierFormat(t *testing.T) {
	sum := &Slot{seq: 300, Live: []int64{4, 0, -1}}
	sum.Tree[2] = 99
	old := binary.AppendUvarint(nil, sum.seq)
	for _, v := range sum.Tree {
		old = binary.BigEndian.AppendUint64(old, v)
	}
	for _, n := range sum.Live {
		old = binary.AppendVarint(old, n)
	}
	for _, row := range [][]byte{old, sum.encode(nil)} {
		got, err := decodeSummary(row)
		if err != nil || got.seq != 300 || got.Tree != sum.Tree ||
			fmt.Sprint(got.Live) != fmt.Sprint(sum.Live) || got.Tombstones != 0 {
			t.Fatalf("%+v, %v", got, err)
		}
	}
	sum.Tombstones = 12
	if got, err := decodeSummary(sum.encode(nil)); err != nil || got.Tombstones != 12 {
		t.Fatalf("%+v, %v", got, err)
	}
	for _, bad := range [][]byte{{}, {0}, {0, 9}, {0, 1}, {0, 1, 5}, {0, 1, 5, 2}, old[:100]} {
		if got, err := decodeSummary(bad); err == nil {
			t.Errorf("%x is read as %+v", bad, got)
		}
	}
}
