package cli

import (
	"reflect"
	"testing"

	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/server/archive"
)

func TestSurvey(t *testing.T) {
	held := func(slot object.Slot, second uint64) backup.Held {
		return backup.Held{Slot: slot, Known: true, Tree: object.MerkleTree{1: second}}
	}
	hinted, unknown := backup.Held{Slot: 5, Known: true, Hints: object.MerkleTree{1: 9}}, held(5, 7)
	unknown.Known = false
	const bucket = 5*object.Buckets + 1
	for name, test := range map[string]struct {
		nodes [][]backup.Held
		want  bucketPlan
	}{
		"equal": {[][]backup.Held{{held(5, 7)}, {held(5, 7)}, nil},
			bucketPlan{bucket: bucket, stamp: 7, equal: true, nodes: []int{0, 1}}},
		"one has nothing": {[][]backup.Held{{held(5, 0)}, {held(5, 7)}},
			bucketPlan{bucket: bucket, stamp: 7, equal: true, nodes: []int{1}}},
		"different": {[][]backup.Held{{held(5, 8)}, {held(5, 7)}},
			bucketPlan{bucket: bucket, stamp: stampOf([]uint64{7, 8}, nil), nodes: []int{0, 1}}},
		"hints": {[][]backup.Held{{held(5, 7)}, {hinted}}, bucketPlan{
			bucket: bucket, stamp: stampOf([]uint64{7}, []uint64{9}), equal: true, nodes: []int{0}, hinted: []int{1},
		}},
		"being written": {[][]backup.Held{{held(5, 7)}, {unknown}}, bucketPlan{bucket: bucket, nodes: []int{0, 1}}},
	} {
		found := false
		for _, w := range survey(test.nodes) {
			if w.bucket == bucket {
				found = true
				if !reflect.DeepEqual(w, test.want) {
					t.Errorf("%s: %+v, want %+v", name, w, test.want)
				}
			}
		}
		if !found {
			t.Errorf("%s: the bucket is not read", name)
		}
	}
}

// What has not changed stays where it is, unless most of its pack has.
func TestSift(t *testing.T) {
	earlier := &archive.Index{Packs: []archive.Pack{{Buckets: 2}, {Buckets: 3}}, Buckets: []archive.Entry{
		{Bucket: 1, Stamp: 10, Packs: []uint32{0}}, {Bucket: 2, Stamp: 20, Packs: []uint32{0}},
		{Bucket: 3, Stamp: 30, Packs: []uint32{1}}, {Bucket: 4, Stamp: 40, Packs: []uint32{1}}, {
			Bucket: 5, Stamp: 0, Packs: []uint32{1},
		},
	}}
	kept, rest := sift([]bucketPlan{
		{bucket: 1, stamp: 10}, {bucket: 2, stamp: 21}, {bucket: 3, stamp: 30}, {bucket: 4, stamp: 41}, {bucket: 5},
	}, earlier)
	if len(kept) != 1 || kept[0].Bucket != 1 {
		t.Errorf("kept %+v", kept)
	}
	if len(rest) != 4 || rest[0].bucket != 2 || rest[1].bucket != 3 {
		t.Errorf("read %+v", rest)
	}
}
