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

// settle waits until the system's background work is done: for fifths consecutive intervals of 200 ms, it uses at most
// 5% of a CPU and has no dirty keys. CPU alone is not enough, because a node idles for a second or two before it
// flushes dirty keys.
func (s *system) settle(fifths int) error {
	began := time.Now()
	for quiet := 0; quiet < fifths && time.Since(began) < maxIdleWait; {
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
		quiet++
		if dirty || after-before > 10*time.Millisecond {
			quiet = 0
		}
	}
	return nil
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
