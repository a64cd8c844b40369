package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// longestRest bounds the wait for systems that never come to rest.
const longestRest = time.Minute

// rest waits until no system works in the background, or one of another row would take processors from the system that is measured:
// Redis rewrites its file after many writes, Kindred compacts.
func rest(systems []*system) error {
	failed := make([]error, len(systems))
	var all sync.WaitGroup
	for i, s := range systems {
		all.Go(func() { failed[i] = s.settle(1) })
	}
	all.Wait()
	return errors.Join(failed...)
}

// settle waits until what was written leaves nothing to do in the background. For some fifths of a second on end the system takes at most
// 5 % of a processor, and has no dirty keys: a node is quiet for a second or two before it writes those to its tables.
func (s *system) settle(fifths int) error {
	began := time.Now()
	for quiet := 0; quiet < fifths && time.Since(began) < longestRest; {
		dirty, failed := s.dirty()
		before, err := s.cpu()
		if err = errors.Join(failed, err); err != nil {
			return err
		}
		time.Sleep(time.Second / 5)
		after, err := s.cpu()
		if err != nil {
			return err
		}
		if quiet++; dirty || after-before > 10*time.Millisecond {
			quiet = 0
		}
	}
	return nil
}

// dirty reports whether a node of the system has keys to write to its tables.
func (s *system) dirty() (bool, error) {
	for _, p := range s.processes {
		c := redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", p.port), ReadTimeout: longestRest})
		info, err := c.Info(context.Background(), "kindred").Result()
		if err = errors.Join(err, c.Close()); err != nil || tellsOfDirtyKeys(info) {
			return err == nil, err
		}
	}
	return false, nil
}

// tellsOfDirtyKeys reads the answer to INFO. That of Redis has no such field.
func tellsOfDirtyKeys(info string) bool {
	_, count, found := strings.Cut(info, "\nstore_dirty_keys:")
	return found && !strings.HasPrefix(count, "0")
}
