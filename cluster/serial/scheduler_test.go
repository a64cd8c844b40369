package serial

import (
	"slices"
	"testing"

	"github.com/kindredkv/kindred/cluster/transaction"
	"github.com/kindredkv/kindred/engine/object"
)

func TestSchedulerAdmitsInOrder(t *testing.T) {
	var q scheduler
	var jobs []*job
	for i := range maxRunning + 2 {
		jobs = append(jobs, &job{slots: []object.Slot{object.Slot(i)}})
		if ready := q.add(jobs[i]); ready != (i < maxRunning) {
			t.Fatalf("job %d: ready is %t", i, ready)
		}
	}
	second := &job{slots: jobs[0].slots}
	if ready := q.add(second); ready {
		t.Fatal("a slot has two running jobs")
	}
	for i, want := range [][]*job{{jobs[maxRunning]}, {jobs[maxRunning+1]}, {second}, nil} {
		if got := q.remove(jobs[i : i+1]); !slices.Equal(got, want) {
			t.Errorf("after job %d, %v can start; want %v", i, got, want)
		}
	}
}

func TestSchedulerJoinsOnlyWhatNothingElseBlocks(t *testing.T) {
	var q scheduler
	var jobs []*job
	for _, slots := range [][]object.Slot{{1}, {9}, {1, 2}, {2, 3}, {1, 9}, {1}} {
		j := &job{slots: slots, txn: &transaction.Txn{}}
		jobs = append(jobs, j)
		q.add(j)
	}
	joined := q.joined(jobs[0])
	if !slices.Equal(joined, []*job{jobs[0], jobs[2], jobs[3]}) {
		t.Fatalf("%v are joined", joined)
	}
	if early, next := q.remove(joined), q.remove(jobs[1:2]); len(early) > 0 || !slices.Equal(next, jobs[4:5]) {
		t.Errorf("%v can start, and then %v", early, next)
	}
}
