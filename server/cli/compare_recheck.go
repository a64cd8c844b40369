package cli

import (
	"errors"
	"slices"
	"time"

	"github.com/gomodule/redigo/redis"
)

// suspect is a subject that has differed each time it was read.
type suspect struct {
	subject
	seen []mismatch // oldest first
}

// busy reports whether both sides kept changing, so that the mismatches may be nothing but replication lag. If either
// side always showed the same, it is wrong or the other is.
func (s *suspect) busy() bool {
	var changed [sides]bool
	first := s.seen[0]
	for _, m := range s.seen[1:] {
		changed[redisSide] = changed[redisSide] || m.what != first.what || m.redis != first.redis
		changed[kindredSide] = changed[kindredSide] || m.what != first.what || m.kindred != first.kindred
	}
	settled := len(s.seen) > 2 && len(slices.Compact(slices.Clone(s.seen[len(s.seen)-3:]))) == 1
	return changed[redisSide] && changed[kindredSide] && !settled
}

const (
	// probeBatch is the number of subjects that share a pipeline.
	probeBatch = 256
	// maxSuspects is the number of suspects collected before they are rechecked.
	maxSuspects = 2000
	// rechecks is how often a suspect is read again. The pauses double, and add up to --settle.
	rechecks = 6
	// maxLag is how long the last recheck waits for a cluster that follows the Redis.
	maxLag = 20 * time.Second
)

// errLimit ends a comparison that has found --limit differences.
var errLimit = errors.New("too many differences")

// check compares subjects of the selected database, and keeps those that differ as suspects.
func (c *comparison) check(subjects []subject) error {
	fresh := make([]*suspect, len(subjects))
	for i, s := range subjects {
		fresh[i] = &suspect{subject: s}
	}
	left, err := c.stillDiffering(fresh)
	if err != nil {
		return err
	}
	c.suspects = append(c.suspects, left...)
	if len(c.suspects) >= maxSuspects {
		return c.settle()
	}
	return nil
}

// stillDiffering reads suspects once more, and drops those that are equal.
func (c *comparison) stillDiffering(suspects []*suspect) (left []*suspect, err error) {
	for batch := range slices.Chunk(suspects, probeBatch) {
		subjects := make([]subject, len(batch))
		for i, s := range batch {
			subjects[i] = s.subject
		}
		found, err := c.inspect(subjects)
		if err != nil {
			return nil, err
		}
		for i, m := range found {
			if m != nil {
				batch[i].seen = append(batch[i].seen, *m)
				left = append(left, batch[i])
			}
		}
	}
	return left, nil
}

// settle gives writes in flight time to arrive, and reports the suspects that never become equal.
func (c *comparison) settle() (err error) {
	left := c.suspects
	c.suspects = nil
	for round := 0; round < rechecks && len(left) > 0; round++ {
		time.Sleep(c.Settle << round / (1<<rechecks - 1))
		if round == rechecks-1 {
			c.awaitFollow()
		}
		if left, err = c.stillDiffering(left); err != nil {
			return err
		}
	}
	for _, s := range left {
		if err := c.report(keyText(s.name), s.seen[len(s.seen)-1], s.busy()); err != nil {
			return err
		}
	}
	return nil
}

// awaitFollow lets a cluster that follows the Redis apply what was written so far, so that lag is not reported as a
// difference. A cluster that fails to do so once is not waited for again.
func (c *comparison) awaitFollow() {
	if !c.stalled {
		caughtUp, _ := redis.Bool(c.node.doSlow("FOLLOW", "WAIT", maxLag.Milliseconds())) // it may follow nothing
		c.stalled = !caughtUp
	}
}

// report adds a finding about the selected database to the answer, once.
func (c *comparison) report(key string, m mismatch, busy bool) error {
	d := difference{DB: c.db, Key: key, What: m.what, Redis: m.redis, Kindred: m.kindred}
	switch {
	case c.reported[key]:
	case busy:
		c.result.Busy = append(c.result.Busy, d)
	case c.Limit > 0 && len(c.result.Differences) == c.Limit:
		return errLimit
	default:
		c.result.Differences = append(c.result.Differences, d)
	}
	c.reported[key] = true
	return nil
}
