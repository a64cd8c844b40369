package region

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// idleLimit is how long a dialer keeps an unused connection. The other end waits twice as long.
const idleLimit = time.Minute

// errNotSent means that the other region has not received a request.
var errNotSent = errors.New("no connection")

// dialer keeps a node's connections to other regions.
type dialer struct {
	mu     sync.Mutex
	routes map[string]*route // by region id
}

// route is the connections to one region.
type route struct {
	next  atomic.Uint32 // selects the address to dial; it moves on after a failure
	bytes atomic.Int64  // on the wire, in both directions

	mu   sync.Mutex
	idle []idleConn
}

type idleConn struct {
	*conn[response]
	expiry *time.Timer
}

func (d *dialer) route(id string) *route {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.routes == nil {
		d.routes = map[string]*route{}
	}
	if d.routes[id] == nil {
		d.routes[id] = &route{}
		d.routes[id].next.Store(rand.Uint32())
	}
	return d.routes[id]
}

// take returns an idle connection, or nil.
func (r *route) take() *conn[response] {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.idle) > 0 {
		c := r.idle[len(r.idle)-1]
		r.idle = r.idle[:len(r.idle)-1]
		if stopped := c.expiry.Stop(); stopped && c.ctx.Err() == nil {
			return c.conn
		}
	}
	return nil
}

func (r *route) put(c *conn[response]) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.idle = slices.DeleteFunc(r.idle, func(c idleConn) bool { return c.ctx.Err() != nil })
	r.idle = append(r.idle, idleConn{c, time.AfterFunc(idleLimit, func() { c.close(nil) })})
}

// failed makes later requests try another node.
func (r *route) failed(at uint32) {
	r.next.CompareAndSwap(at, at+1)
	for c := r.take(); c != nil; c = r.take() {
		c.close(nil)
	}
}

// connect returns a connection to any node of a region.
func (s *Service) connect(ctx context.Context, to member, r *route) (*conn[response], error) {
	if c := r.take(); c != nil {
		return c, nil
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	err := errors.New("its address is not known")
	for i := 0; i < len(to.addresses) && ctx.Err() == nil; i++ {
		at := r.next.Load()
		address := to.addresses[at%uint32(len(to.addresses))]
		var raw net.Conn
		if raw, err = s.o.Network.Dial(ctx, address); err == nil {
			var c *conn[response]
			if c, err = open[response](s.o.Peers.Context(), raw, s.o.Settings().Secrets, tls.Client); err == nil {
				return c, nil
			}
		}
		if errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("%s: no answer within %s", address, dialTimeout)
		}
		r.failed(at)
	}
	return nil, fmt.Errorf("%w: %w", errNotSent, err)
}

// refusal is an error that the other region has returned.
type refusal string

func (r refusal) Error() string { return string(r) }

// stream sends a request to a region, and passes each response to visit.
func (s *Service) stream(ctx context.Context, to member, r request, visit func(*response) error) error {
	return s.streamAll(ctx, to, []request{r}, visit)
}

// streamAll is stream for a pipeline of requests, which the other node serves in order. It stops at the first error.
func (s *Service) streamAll(ctx context.Context, to member, requests []request, visit func(*response) error) error {
	t, route := s.topology.Load(), s.dialer.route(cmp.Or(to.id, strings.Join(to.addresses, " ")))
	if current, ok := t.other(to.id); ok {
		to = current
	}
	c, err := s.connect(ctx, to, route)
	if err != nil {
		return err
	}
	at := route.next.Load()
	stop := context.AfterFunc(ctx, func() { c.close(context.Cause(ctx)) })
	var sending sync.WaitGroup // the other node reads no further while its responses are not read
	defer sending.Wait()
	sending.Go(func() {
		for _, r := range requests {
			r.ID, r.Name, r.To, r.Wall = t.self.id, t.self.name, to.id, s.o.Store.Now().UnixMilli()
			r.Topology, r.Settings = t.digest, s.shared.Sum()
			if err := r.sendOn(c); err != nil {
				c.close(err)
				return
			}
		}
	})
	for left := len(requests); err == nil && left > 0; {
		var m *response
		if m, err = c.receive(silenceLimit); err != nil {
			break
		}
		route.bytes.Add(c.socket.moved.Swap(0))
		if err = s.received(m, visit); m.End {
			left--
		}
	}
	if open := stop(); open && err == nil {
		route.put(c)
		return nil
	}
	c.close(err)
	if ctx.Err() == nil {
		route.failed(at)
	}
	return err
}

// sendOn sends a request and its updates.
func (r *request) sendOn(c *conn[response]) error {
	err := c.encoder.Encode(r)
	for err == nil && r.next != nil {
		var update *request
		if update, err = r.next(c.ctx); err == nil {
			err = c.encoder.Encode(update)
		}
	}
	return err
}

func (s *Service) received(m *response, visit func(*response) error) (err error) {
	if m.Removed != "" {
		return errors.Join(refusal(m.Error), s.markRemoved(m.Removed))
	}
	if m.Error != "" {
		return refusal(m.Error)
	}
	if err := s.checkClock("its", m.Wall); err != nil || m.Heartbeat || m.End {
		return err
	}
	if m.Body, err = s.codec.decompress(m.Body); err != nil {
		return err
	}
	return visit(m)
}

// checkClock refuses a clock that is ahead. A reading ages in transit, so the other end detects one that is behind.
func (s *Service) checkClock(whose string, wall int64) error {
	if ahead := time.UnixMilli(wall).Sub(s.o.Store.Now()); ahead > s.o.Store.MaxDrift() {
		return fmt.Errorf("%s clock is %s ahead, more than max-clock-drift", whose, ahead.Round(time.Second))
	}
	return nil
}

// call is stream for a request with one response.
func (s *Service) call(ctx context.Context, to member, r request) (*response, error) {
	last := &response{}
	err := s.stream(ctx, to, r, func(m *response) error {
		last = m
		return nil
	})
	return last, err
}

// pullSettings merges another region's users, functions, scripts and topology, unless those with a checksum are known.
func (s *Service) pullSettings(ctx context.Context, from member, sum uint64) error {
	if pulled, _ := s.pulled.Load(from.id); pulled == sum {
		return nil
	}
	if sum == s.shared.Sum() {
		s.pulled.Store(from.id, sum) // a later change here is no reason to pull
		return nil
	}
	served := uint64(0)
	err := s.shared.Pull(func(message []byte) ([]byte, error) {
		m, err := s.call(ctx, from, request{Method: methodSettings, Body: message})
		served = cmp.Or(served, m.Settings)
		return m.Body, err
	})
	if err == nil {
		s.pulled.Store(from.id, served)
	}
	return err
}
