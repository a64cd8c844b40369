package peers

import "time"

// Connections can all end at once: by a reset, or because this process was paused. They are usually back within a few
// round trips, so a command that finds no quorum meanwhile is retried instead of failing.

// minRetryDelay is the time before the first retry of a command.
const minRetryDelay = 5 * time.Millisecond

// reconnectTime returns how long reconnecting is expected to take at most.
func (p *Peers) reconnectTime() time.Duration {
	settings := p.Settings()
	return min(max(10*settings.HedgeDelay, 200*time.Millisecond), settings.Timeout/4)
}

// Reconnecting reports whether a peer has connected or disconnected so recently that missing ones may be about to
// return.
func (p *Peers) Reconnecting() bool { return p.StableFor() < p.reconnectTime() }

// WasReconnecting reports whether Reconnecting has been true at any time since another.
func (p *Peers) WasReconnecting(since time.Time) bool {
	return p.StableFor()-time.Since(since) < p.reconnectTime()
}

// JustLost reports whether a peer has disconnected so recently that it may be about to return.
func (p *Peers) JustLost(id string) bool {
	lasted, down := p.DownFor(id)
	return down && lasted < p.reconnectTime()
}

// AwaitReconnection delays the next attempt of a command that began at a time, and reports whether it is still worth
// making. Each delay doubles the command's age, but none outlasts Reconnecting.
func (p *Peers) AwaitReconnection(began time.Time) (retry bool) {
	delay := min(max(time.Since(began), minRetryDelay), p.reconnectTime()-p.StableFor())
	timeout := p.Settings().Timeout
	if time.Since(began) >= timeout || !p.Sleep(delay) {
		return false
	}
	return time.Since(began) < 2*timeout && !p.MissedSwap(began) // this process may have been paused
}

// NoteMissedSwap is called when this node learns of a SWAPDB in which it has not taken part.
func (p *Peers) NoteMissedSwap() {
	if p.Reconnecting() {
		p.missedSwap.Store(new(time.Now()))
	}
}

// MissedSwap reports whether this node has learned of a SWAPDB while reconnecting, since a command began. That command
// names its database by the earlier mapping, and so must not be retried.
func (p *Peers) MissedSwap(began time.Time) bool {
	at := p.missedSwap.Load()
	return at != nil && !at.Before(began)
}
