package transport

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"time"
)

// peer keeps one outgoing connection to a node, for as long as it is a peer. One goroutine, run, dials, authenticates,
// reads and dials again.
type peer struct {
	transport *Transport
	id        string
	address   atomic.Pointer[string]
	conn      atomic.Pointer[outgoing] // nil while down
	changed   atomic.Int64             // when conn last did, like Transport.lastChange
	hungUp    atomic.Int64             // when its connection to this node last ended, likewise; 0 for never
	process   atomic.Uint64            // see Transport.Process
	history   atomic.Uint64            // see Transport.History
	roundTrip atomic.Int64             // the moving average as a time.Duration, 0 before the first reply
	deviation atomic.Int64             // the moving average of its deviation
	replies   atomic.Uint64            // over all connections, including those after their timeout
	probing   atomic.Bool              // a Probe is in flight
	ahead     atomic.Int64             // its clock offset when last refused for that, as a time.Duration; else 0
	refuses   atomic.Bool              // its last refusal was because this node's clock is ahead
	failure   atomic.Pointer[error]    // see Transport.Failure
	reached   atomic.Pointer[string]   // the remote address of the latest direct connection
	misdialed atomic.Bool              // the latest direct attempt has connected, but failed in the handshake

	ctx    context.Context // canceled when the node is no longer a peer
	cancel context.CancelFunc
	kick   chan struct{} // capacity 1: dial now
	ended  chan struct{} // closed when run has returned
}

// stableAfter is how long a connection must last for the backoff to be reset.
const stableAfter = time.Second

func (p *peer) latency() time.Duration { return time.Duration(p.roundTrip.Load()) }

// run keeps the peer connected. It first waits for the previous peer with this id, if any, to deliver its last event.
func (p *peer) run(before <-chan struct{}) {
	defer close(p.ended)
	if before != nil {
		<-before
	}
	options := &p.transport.options
	pause, downSince, next := options.RetryMin, time.Now(), direct
	var gauge linkGauge
	for p.ctx.Err() == nil {
		conn, err := p.connectByAnyRoute(next, gauge.take(), downSince)
		next = direct
		if err == nil {
			gauge.reset()
			begun := time.Now()
			if begun.Sub(downSince) >= stableAfter {
				p.dialOthers()
			}
			next = p.use(conn)
			downSince = time.Now()
			if downSince.Sub(begun) >= stableAfter {
				pause = options.RetryMin
			}
		} else if p.ctx.Err() == nil {
			p.failure.Store(&err)
			gauge.noteFailure(p, err)
			p.noteClock(err)
			p.transport.refusals.log("dial", p.id, err, "address", *p.address.Load())
			if detail := duplicateOf(err, true); detail != "" {
				options.Events.Duplicate(p.id, detail)
			}
		}
		if p.waitRetry(time.Duration(float64(pause) * (0.5 + rand.Float64()))) {
			pause = options.RetryMin
			continue
		}
		pause = min(2*pause, options.RetryMax)
	}
}

// dialOthers ends the backoff for all other peers. The outage that has ended may have been this node's own.
func (p *peer) dialOthers() {
	for id := range *p.transport.peers.Load() {
		if id != p.id {
			p.transport.Kick(id)
		}
	}
}

// waitRetry waits for the backoff to end, and reports whether a kick cut it short.
func (p *peer) waitRetry(pause time.Duration) (kicked bool) {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return false
	case <-p.kick:
		return true
	case <-p.ctx.Done():
		return false
	}
}

// dial opens a connection to the peer. roundTrip is 0 unless the direct link is known to be slow.
func (p *peer) dial(ctx context.Context, by route, roundTrip time.Duration) (net.Conn, error) {
	if by != direct {
		conn, _, err := by.proxy.openTunnel(ctx, direct, p.id)
		return conn, err
	}
	return p.dialDirect(ctx, allowFor(roundTrip, p.transport.options.DialTimeout))
}

func (p *peer) dialDirect(ctx context.Context, timeout time.Duration) (net.Conn, error) {
	options := &p.transport.options
	if options.Offline() {
		return nil, errOffline
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return dialFirst(ctx, options.Network, p.addresses())
}

// connect dials and authenticates.
func (p *peer) connect(by route, roundTrip time.Duration) (*outgoing, error) {
	conn, err := p.dial(p.ctx, by, roundTrip)
	var out *outgoing
	if err == nil {
		if out, err = p.authenticate(conn, by, roundTrip); err != nil {
			conn.Close()
		}
	}
	if by == direct {
		p.noteAttempt(conn, err)
	}
	return out, err
}

func (p *peer) authenticate(conn net.Conn, by route, roundTrip time.Duration) (*outgoing, error) {
	defer context.AfterFunc(p.ctx, func() { conn.Close() })()
	h := p.transport.handshaker()
	h.timeout = allowFor(roundTrip, h.timeout)
	if by != direct {
		h.port = 0
	}
	to, clock, err := h.dial(conn, p.id)
	secured := conn
	if err == nil && p.transport.usesTLS(to.version) {
		secured, err = p.transport.startTLS(conn, true, time.Since(clock.start))
	}
	if err != nil {
		return nil, err
	}
	return newOutgoing(p, by, secured, to, clock), nil
}

// use serves a connection until it breaks, and fires its events. It returns the route to try next.
func (p *peer) use(conn *outgoing) route {
	ctx, cancel := context.WithCancel(p.ctx)
	next := make(chan route, 1)
	go func() { next <- p.watchRoute(ctx, conn) }()
	stop := context.AfterFunc(p.ctx, func() { conn.close(errClosed) })
	defer stop()
	written := make(chan struct{})
	go func() {
		conn.write()
		close(written)
	}()
	conn.startHeartbeats()
	served := make(chan struct{})
	go func() {
		conn.serve()
		close(served)
	}()
	p.prepare(conn, served)
	logger := p.transport.options.Logger.With("peer", p.id, "address", conn.conn.RemoteAddr().String())
	logger.Info("peer is up")
	if conn.route != direct {
		logger.Warn("the direct link to a peer is down, so its traffic is tunneled", "proxy", conn.route.proxy.id)
		p.transport.work.Go(func() { p.leaveTunnel(ctx, conn) })
	}
	p.transport.work.Go(func() { p.warnIfOneWay(ctx) })
	p.failure.Store(nil)
	p.ahead.Store(0)
	p.refuses.Store(false)
	p.history.Store(conn.history)
	p.process.Store(conn.process)
	p.setConn(conn)
	p.transport.options.Events.Up(p.id)

	<-served
	<-written

	p.transport.options.Events.Closing(p.id)
	p.setConn(nil)
	p.noteClock(conn.cause)
	logger.Info("peer is down", "cause", conn.cause)
	p.transport.options.Events.Down(p.id)
	conn.fail()
	cancel()
	return <-next
}

// prepare fires Events.Connecting. ended is closed when the connection breaks.
func (p *peer) prepare(conn *outgoing, ended <-chan struct{}) {
	options := &p.transport.options
	if options.Events.Connecting == nil {
		return
	}
	options.Events.Connecting(conn.version, func(kind uint8, payload []byte) Reply {
		replies := make(chan Reply, 1)
		if err := conn.send(kind, 0, payload, nil, options.RequestTimeout, func(r Reply) { replies <- r }); err != nil {
			return Reply{Err: err}
		}
		select {
		case r := <-replies:
			return r
		case <-ended:
			return Reply{Err: ErrLost}
		}
	})
}

func (p *peer) setConn(conn *outgoing) {
	now := int64(time.Since(p.transport.begun))
	p.transport.lastChange.Store(now)
	p.changed.Store(now)
	p.conn.Store(conn)
}

// noteClock records the peer's clock offset if err refused it for being too far ahead, or that it refused this node.
func (p *peer) noteClock(err error) {
	var r refusal
	isClock := errors.As(err, &r) && r.reason == reasonClock
	if isClock && !r.remote {
		p.ahead.Store(int64(r.ahead))
	}
	p.refuses.Store(isClock && r.remote)
}

// redial changes the peer's address and dials it at once, unless the connected process still responds.
func (p *peer) redial(address string) {
	p.address.Store(&address)
	conn := p.conn.Load()
	if conn == nil {
		p.dialNow()
		return
	}
	p.transport.work.Go(func() {
		if !conn.isAlive() {
			conn.close(fmt.Errorf("the peer's address is now %s", address))
			p.dialNow()
		}
	})
}

// dialNow cuts the current or next backoff short.
func (p *peer) dialNow() {
	select {
	case p.kick <- struct{}{}:
	default:
	}
}
