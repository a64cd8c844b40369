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

// maxIdleWait bounds the wait for systems that never become idle.
const maxIdleWait = time.Minute

// awaitIdle waits until no system has background work, which would take CPU from the next measurement. After many
// writes Redis rewrites its AOF and Kindred compacts.
func awaitIdle(systems []*system) error {
	failed := make([]error, len(systems))
	var all sync.WaitGroup
	for i, s := range systems {
		all.Go(func() { failed[i] = s.settle(1) })
	}
	all.Wait()
	return errors.Join(failed...)
}

// settle waits until the system's background work is done: see isSettled.
func (s *system) settle(fifths int) error {
	began := time.Now()
	for quiet := 0; time.Since(began) < maxIdleWait; {
		dirty, failed := s.dirty()
		before, err := s.cpu()
		err = errors.Join(failed, err)
		if err != nil {
			return err
		}
		time.Sleep(time.Second / 5)
		after, err := s.cpu()
		if err != nil {
			return err
		}
		if quiet++; after-before > 10*time.Millisecond {
			quiet = 0
		}
		if isSettled(quiet, fifths, dirty) {
			break
		}
	}
	return nil
}

// checkpointFifths is more than a node idles before it saves its dirty keys. If it has not begun by then, it has too
// few, and may keep them for half an hour.
const checkpointFifths = 15

// isSettled reports whether enough consecutive intervals of 200 ms have been quiet, at up to 5 % of a CPU.
func isSettled(quiet, wanted int, dirty bool) bool {
	return quiet >= wanted && (!dirty || quiet >= checkpointFifths)
}

// dirty reports whether any node of the system has unflushed keys.
func (s *system) dirty() (bool, error) {
	for _, p := range s.processes {
		c := redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", p.port), ReadTimeout: maxIdleWait})
		info, err := c.Info(context.Background(), "kindred").Result()
		err = errors.Join(err, c.Close())
		if err != nil || hasDirtyKeys(info) {
			return err == nil, err
		}
	}
	return false, nil
}

// hasDirtyKeys checks the output of INFO. Redis has no such field.
func hasDirtyKeys(info string) bool {
	_, count, found := strings.Cut(info, "\nstore_dirty_keys:")
	return found && !strings.HasPrefix(count, "0")
}
