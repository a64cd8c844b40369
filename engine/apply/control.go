package apply

// idle reports whether the shard has no work. mu must be held.
func (sh *shard) idle() bool {
	return len(sh.queue)+len(sh.controls) == 0
}

// control runs f as the shard's writer, between two batches. It returns false if the shard is dead and f did not run.
func (sh *shard) control(f func()) bool {
	done := make(chan struct{})
	sh.mu.Lock()
	if sh.dead {
		sh.mu.Unlock()
		return false
	}
	sh.controls = append(sh.controls, func() { f(); close(done) })
	start := !sh.draining
	sh.draining = true
	sh.mu.Unlock()
	if start {
		sh.drain(drainRounds)
	}
	<-done
	return true
}
