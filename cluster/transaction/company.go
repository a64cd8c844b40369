package transaction

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// Steps that wait at one node for the same keys run in company: when the first has its turn, those behind it whose keys it all has run with it, one body after
// the other. A queue that many clients work on thus costs one exchange of messages for all of them. When a body refuses, the store takes nothing of any, and
// each step runs by itself.

const (
	// mostInCompany bounds the steps that run together.
	mostInCompany = 32
	// companyKeys is the most keys that a step has to run in company.
	companyKeys = 64
)

// company has the steps that wait for their turn and may run with another.
type company struct {
	mu      sync.Mutex                // guards waiting, and taken of all in it
	waiting map[object.Key][]*waiting // by the first key of their step, in the order in which they came
}

type waiting struct {
	step  *Step
	taken bool
	over  chan bool // says whether the step has run; else it runs by itself
}

// join notes a step that waits. It returns nil for a step that keeps to itself.
func (c *company) join(s *Step) *waiting {
	if len(s.Keys) == 0 || len(s.Keys) > companyKeys {
		return nil
	}
	w := &waiting{step: s, over: make(chan bool, 1)}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting == nil {
		c.waiting = map[object.Key][]*waiting{}
	}
	c.waiting[s.Keys[0]] = append(c.waiting[s.Keys[0]], w)
	return w
}

// leave has a step wait for nobody else. It reports false when another has taken it along, and will tell it.
func (c *company) leave(w *waiting) bool {
	if w == nil {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if w.taken {
		return false
	}
	c.drop(w.step.Keys[0], func(other *waiting) bool { return other == w })
	return true
}

// drop takes those out of a list that are to go. mu is held.
func (c *company) drop(key object.Key, goes func(*waiting) bool) {
	list := c.waiting[key]
	stay := list[:0]
	for _, w := range list {
		if !goes(w) {
			stay = append(stay, w)
		}
	}
	if clear(list[len(stay):]); len(stay) == 0 {
		delete(c.waiting, key)
	} else {
		c.waiting[key] = stay
	}
}

// take has those run with a step that wait for no other keys.
func (c *company) take(s *Step) (with []*waiting) {
	if len(s.Keys) > companyKeys {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.waiting) == 0 {
		return nil
	}
	has := make(map[object.Key]bool, len(s.Keys))
	for _, key := range s.Keys {
		has[key] = true
	}
	fits := func(w *waiting) bool {
		if len(with) == mostInCompany || w.step.Quorum != s.Quorum || w.step.By != s.By || s.ReadOnly && !w.step.ReadOnly {
			return false
		}
		for _, key := range w.step.Keys {
			if !has[key] {
				return false
			}
		}
		w.taken = true
		with = append(with, w)
		return true
	}
	for _, key := range s.Keys {
		if len(c.waiting[key]) > 0 {
			c.drop(key, fits)
		}
	}
	return with
}

// tell tells those that have run with a step what has become of it. It reports false when they are to run by themselves, and the step too.
func tell(with []*waiting, s *Step) bool {
	ran := s.Err == nil || errors.Is(s.Err, coordinator.ErrNoQuorum) || errors.Is(s.Err, coordinator.ErrIndeterminate)
	for _, w := range with {
		if w.step.Err = s.Err; ran && w.step.Happened != nil {
			w.step.Happened()
		}
		w.over <- ran
	}
	return ran
}

// bodies run one after the other, up to the first that refuses.
type bodies []engine.Body

// Run runs the bodies.
func (all bodies) Run(access *engine.Access) {
	for _, body := range all {
		if body.Run(access); access.Refused() != nil {
			return
		}
	}
}

// wait waits for a step's turn, which came tells. It returns true when the step has run with another meanwhile.
func (c *company) wait(ctx context.Context, w *waiting, came <-chan struct{}, deadline time.Time) (ran bool, err error) {
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	var over chan bool
	if w != nil {
		over = w.over
	}
	for {
		select {
		case ran := <-over:
			if ran {
				return true, w.step.Err
			}
			w, over = nil, nil
			continue
		case <-came:
		case <-timer.C:
			err = coordinator.ErrClusterDown
		case <-ctx.Done():
			err = ctx.Err()
		}
		if !c.leave(w) && <-over {
			return true, w.step.Err
		}
		return false, err
	}
}
