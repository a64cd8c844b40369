package coordinator

import "sync"

// background tracks the goroutines that use the store outside of a command, so that Close can wait for them.
type background struct {
	mu      sync.Mutex
	ended   bool
	running sync.WaitGroup
}

// start runs f on a new goroutine and returns true. After end it returns false: the store may be closed.
func (b *background) start(f func()) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.ended {
		b.running.Go(f)
	}
	return !b.ended
}

// resume is like start, for an f that completes commands. If f cannot run, the commands fail with ErrClosed.
func (b *background) resume(commands []*Command, done, f func()) {
	if started := b.start(f); started {
		return
	}
	for _, command := range commands {
		command.Err = ErrClosed
	}
	if done != nil {
		done()
	}
}

// do runs f on this goroutine, unless end was called.
func (b *background) do(f func()) {
	b.mu.Lock()
	if b.ended {
		b.mu.Unlock()
		return
	}
	b.running.Add(1)
	b.mu.Unlock()
	defer b.running.Done()
	f()
}

// closed reports whether end was called. Background loops must then return.
func (b *background) closed() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ended
}

func (b *background) end() {
	b.mu.Lock()
	b.ended = true
	b.mu.Unlock()
	b.running.Wait()
}

// Close waits until the coordinator's background work has stopped using the store. All commands must have finished, and
// peer connections must be closed.
func (c *Coordinator) Close() { c.running.end() }
