package storage

import (
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/disk"
)

func TestWhenAStoreCompacts(t *testing.T) {
	const never = -1
	for _, c := range []struct {
		name                  string
		upper, deleted, spare int64 // of 1,000 in all tables
		lost                  int64 // of 100 in memory
		reads, depth          int64 // per second, and tables for each
		busy                  bool
		want                  int // seconds after a compaction that took 2
	}{
		{name: "few changes", upper: 200, spare: 9000, want: never},
		{name: "many changes", upper: 600, spare: 9000, want: 15},
		{name: "many changes under load", upper: 600, spare: 9000, busy: true, want: never},
		{name: "deletions beyond memory", upper: 1, deleted: 600, spare: 9000, want: 15},
		{name: "deletions that a snapshot holds back", deleted: 600, spare: -10, want: never},
		{name: "deletions in memory", lost: 90, spare: 9000, busy: true, want: 0},
		{name: "too few of those", lost: 55, spare: 9000, want: never},
		{name: "overwrites fill the disk", upper: 200, spare: 150, busy: true, want: 0},
		{name: "full, and enough was deleted", upper: 1, deleted: 200, spare: -150, busy: true, want: 0},
		{name: "full, and little was deleted", upper: 1, spare: -150, busy: true, want: 8},
		{name: "reads of many tables", upper: 200, spare: 9000, reads: 1, depth: 3, want: 8},
		{name: "those between checkpoints", upper: 200, spare: 9000, reads: 1, depth: 3, busy: true, want: never},
		{name: "reads of two tables", upper: 200, spare: 9000, reads: 1000, depth: 2, want: never},
		{name: "many tables, and no reads", upper: 200, spare: 9000, depth: 12, want: never},
	} {
		p, start, got := compactionPolicy{minGain: 50, peak: 100}, time.Unix(1, 0), never
		p.ended(start, 2*time.Second)
		u := disk.Usage{Space: disk.Space{Headroom: 512, Spare: c.spare}, Tables: 1000, Upper: c.upper}
		u.Deleted, u.Depth = c.deleted, c.depth
		for second := 0; second < 100 && got == never; second++ {
			if u.Lookups += c.reads; c.busy {
				u.Ingestions++
			}
			if p.due(start.Add(time.Duration(second)*time.Second), u, 100-c.lost) != "" {
				got = second
			}
		}
		if got != c.want {
			t.Errorf("%s: after %d s, want %d", c.name, got, c.want)
		}
	}
}

func TestWritersSlowDownAsSpaceRunsOut(t *testing.T) {
	for spare, want := range map[int64]time.Duration{2000: 0, 1000: 4, 100: 40, 1: 50, -1: 0} {
		if got := spacePause(1<<20, disk.Space{Headroom: 512 << 20, Spare: spare << 20}); got != want*time.Millisecond {
			t.Errorf("%d MiB spare: %v per MiB", spare, got)
		}
	}
}
