package outlier

import (
	"slices"
	"time"
)

// tick is the mean time between samples while some node has a score.
const tick = 100 * time.Millisecond

// outlierFactor is how many times the latency of the others makes a sample late.
const outlierFactor = 4

// unknown is the latency of a node that is not connected.
const unknown time.Duration = -1

// isLate reports whether latency i exceeds both the threshold and a multiple of the median of the others.
func isLate(latencies []time.Duration, i int, threshold time.Duration) bool {
	others := slices.Concat(latencies[:i], latencies[i+1:])
	others = slices.DeleteFunc(others, func(d time.Duration) bool { return d == unknown })
	slices.Sort(others)
	return len(others) > 0 && latencies[i] > max(threshold, outlierFactor*others[len(others)/2])
}

const (
	// A late sample adds points, and any other removes one. So a node becomes slow if over a fifth of its samples are
	// late, and stays so until fewer than one in 13 are.
	latePoints, latePointsWhileSlow = 4, 12
	// slowPoints take 2 s of late samples. A node that has stopped altogether is disconnected sooner.
	slowPoints = 20 * latePoints

	// A slow node needs minProbation without a late sample to recover. That doubles if it is slow again within
	// relapseWindow, as one is that only the work of a coordinator overloads.
	minProbation, maxProbation, relapseWindow = 5 * time.Second, 80 * time.Second, time.Minute
)

// score is one observer's opinion of a node.
type score struct {
	slow      bool
	points    int
	probation time.Duration
	recovered time.Time
}

func (s *score) add(late bool, now time.Time) {
	switch {
	case !late:
		s.points = max(0, s.points-1)
		if s.slow && s.points == 0 {
			s.slow, s.recovered = false, now
		}
	case s.slow:
		s.points = min(s.points+latePointsWhileSlow, int(s.probation/tick))
	case s.points+latePoints < slowPoints:
		s.points += latePoints
	default:
		s.probation = min(2*s.probation, maxProbation)
		if now.Sub(s.recovered) > relapseWindow {
			s.probation = minProbation
		}
		s.slow, s.points = true, int(s.probation/tick)
	}
}
