package coordinator

import "sync"

// background is what reads the store by itself, or for other nodes, beside commands.
type background struct {
	mu      sync.Mutex
	ended   bool
	running sync.WaitGroup
}

// start runs f on a goroutine of its own, unless end was called: the store may be closed then. It reports whether it
// does.
func (b *background) start(f func()) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.ended {
		b.running.Go(f)
	}
	return !b.ended
}

// goOn is start for what ends commands that somebody waits for: when f does not run they fail.
func (b *background) goOn(commands []*Command, done, f func()) {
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

// over reports whether end was called: what goes on by itself must return.
func (b *background) over() bool {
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

// Close returns when the coordinator no longer reads the store for other nodes. Commands must have ended, and the
// connections of peers.
func (c *Coordinator) Close() { c.running.end() }
