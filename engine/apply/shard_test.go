package apply

import "testing"

func TestWhereABatchEnds(t *testing.T) {
	for name, c := range map[string]struct {
		submitted []int
		synced    bool
		want      int
	}{
		"few are one":                     {[]int{1, 2, 3}, false, 6},
		"many are cut":                    {[]int{targetBatch, 5}, false, targetBatch},
		"not within a submission":         {[]int{targetBatch - 1, 5, 5}, false, targetBatch + 4},
		"unless that is too large":        {[]int{maxBatch + 1}, false, maxBatch},
		"all share one wait for the disk": {[]int{targetBatch, targetBatch, 5}, true, 2*targetBatch + 5},
	} {
		var tasks []*Task
		for _, n := range c.submitted {
			g := &submission{}
			for range n {
				tasks = append(tasks, &Task{submission: g})
			}
		}
		if got := batchSize(tasks, c.synced); got != c.want {
			t.Errorf("%s: %d tasks, want %d", name, got, c.want)
		}
	}
}
