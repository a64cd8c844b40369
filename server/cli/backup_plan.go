package cli

import (
	"encoding/binary"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/server/archive"
)

// bucketPlan says from which nodes to read a bucket.
type bucketPlan struct {
	bucket backup.Bucket
	// stamp is a hash of the bucket's contents, or 0 if unknown.
	stamp uint64
	// equal means that reading one of nodes is enough; otherwise all are read. The hints of hinted are always read.
	equal         bool
	nodes, hinted []int
}

// survey returns a plan for each bucket that has data on any node. Nodes are identified by their index in held.
func survey(held [][]backup.Held) []bucketPlan {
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
	var out []bucketPlan
	for slot, all := range slots {
		for i := range backup.Buckets / backup.Slots {
			w := bucketPlan{bucket: backup.Bucket(slot*(backup.Buckets/backup.Slots) + uint32(i))}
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
			w.equal = known && len(trees) <= 1
			if known {
				w.stamp = stampOf(trees, hints)
			}
			if len(w.nodes)+len(w.hinted) > 0 {
				out = append(out, w)
			}
		}
	}
	slices.SortFunc(out, func(a, b bucketPlan) int { return int(a.bucket) - int(b.bucket) })
	return out
}

func distinct(all []uint64) []uint64 {
	slices.Sort(all)
	return slices.Compact(all)
}

// stampOf returns the Merkle hash if all replicas agree and there are no hints, or else a hash of all the hashes.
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

// sift splits buckets into those that can be reused from an earlier backup and those that must be read.
func sift(all []bucketPlan, earlier *archive.Index) (kept []archive.Entry, rest []bucketPlan) {
	if earlier == nil {
		return nil, all
	}
	stamps := make(map[backup.Bucket]uint64, len(all))
	for _, w := range all {
		stamps[w.bucket] = w.stamp
	}
	same := func(e archive.Entry) bool { return e.Stamp != 0 && stamps[e.Bucket] == e.Stamp }
	sparse := earlier.Sparse(same)
	stays := map[backup.Bucket]bool{}
	for _, e := range earlier.Buckets {
		if same(e) && !slices.ContainsFunc(e.Packs, func(p uint32) bool { return sparse[p] }) {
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
