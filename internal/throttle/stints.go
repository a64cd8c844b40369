package throttle

import (
	"context"
	"time"
)

// Stints parts the work of one goroutine, so that a client's command waits behind little of it. The goroutine rests after each stint for as long as that took.
// A stint takes longer where the processors are busy, and so does the rest. A nil Stints never rests.
type Stints struct{ began time.Time }

const (
	// stint is as long as the shortest sleep of an idle Go process.
	stint = time.Millisecond
	// longestRest is for a stint that has waited for something else, as the disk.
	longestRest = 20 * time.Millisecond
)

// BeginStints begins the first stint.
func BeginStints() *Stints { return &Stints{time.Now()} }

// Step comes between two small pieces of work. It rests when the stint is over, until ctx ends at most.
func (s *Stints) Step(ctx context.Context) {
	if s == nil {
		return
	}
	if worked := time.Since(s.began); worked >= stint {
		_ = Sleep(ctx, min(worked, longestRest)) // the work ends by itself
		s.began = time.Now()
	}
}
