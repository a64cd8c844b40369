package serial

import (
	"slices"
	"testing"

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
