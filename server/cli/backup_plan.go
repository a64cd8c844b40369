package cli

import (
	"encoding/binary"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/server/archive"
)

// wanted is a bucket that is to be read.
type wanted struct {
	bucket backup.Bucket
	// stamp stands for what is in it, 0 where that is not known. A bucket with the same stamp has the same.
	stamp uint64
	// equal says that one of nodes is enough. Else all are read, and hinted in any case for what they keep for others.
	equal         bool
	nodes, hinted []int
}

// survey puts together what nodes held, by their places: a bucket for each that any of them had something in.
func survey(held [][]backup.Held) []wanted {
	type of struct {
		node int
		*backup.Held
	}
	slots := map[uint32][]of{}
	for i := range held {
		for j := range held[i] {
			h := &held[i][j]
			slots[uint32(h.Slot)] = append(slots[uint32(h.Slot)], of{i, h})
		}
	}
	var out []wanted
	for slot, all := range slots {
		for i := range backup.Buckets / backup.Slots {
			w := wanted{bucket: backup.Bucket(slot*(backup.Buckets/backup.Slots) + uint32(i))}
			known := true
			var trees, hints []uint64
			for _, h := range all {
				if h.Tree[i] != 0 || !h.Known {
					w.nodes, trees = append(w.nodes, h.node), append(trees, h.Tree[i])
				}
				if h.Hints[i] != 0 {
					w.hinted, hints = append(w.hinted, h.node), append(hints, h.Hints[i])
				}
				known = known && h.Known
			}
			trees, hints = distinct(trees), distinct(hints)
			if w.equal = known && len(trees) <= 1; known {
				w.stamp = stampOf(trees, hints)
			}
			if len(w.nodes)+len(w.hinted) > 0 {
				out = append(out, w)
			}
		}
	}
	slices.SortFunc(out, func(a, b wanted) int { return int(a.bucket) - int(b.bucket) })
	return out
}

func distinct(all []uint64) []uint64 {
	slices.Sort(all)
	return slices.Compact(all)
}

// stampOf is the one tree that there is, or else a hash of all.
func stampOf(trees, hints []uint64) uint64 {
	if len(trees) == 1 && len(hints) == 0 {
		return trees[0]
	}
	b := binary.BigEndian.AppendUint64(nil, uint64(len(trees)))
	for _, v := range slices.Concat(trees, hints) {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return max(1, xxh3.Hash(b))
}

// sift parts buckets into those that an earlier backup has as they are, and those that are to be read.
func sift(all []wanted, earlier *archive.Index) (kept []archive.Entry, rest []wanted) {
	if earlier == nil {
		return nil, all
	}
	stamps := make(map[backup.Bucket]uint64, len(all))
	for _, w := range all {
		stamps[w.bucket] = w.stamp
	}
	same := func(e archive.Entry) bool { return e.Stamp != 0 && stamps[e.Bucket] == e.Stamp }
	worn := earlier.Sparse(same)
	stays := map[backup.Bucket]bool{}
	for _, e := range earlier.Buckets {
		if same(e) && !slices.ContainsFunc(e.Packs, func(p uint32) bool { return worn[p] }) {
			stays[e.Bucket] = true
			kept = append(kept, e)
		}
	}
	for _, w := range all {
		if !stays[w.bucket] {
			rest = append(rest, w)
		}
	}
	return kept, rest
}
