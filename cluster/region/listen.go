package region

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/internal/throttle"
)

// maxHandshakes bounds the connections that are not authenticated yet.
const maxHandshakes = 256

var errHung = errors.New("this node's disk hangs")

// listener is the node's port for links.
type listener struct {
	mu      sync.Mutex
	address string             // "" while it is closed
	secrets []string           // those that its connections may have proven
	close   context.CancelFunc // ends its connections
	port    net.Listener
}

// Listen opens or closes the port for links as the settings say. A change of the secrets ends the accepted connections.
func (s *Service) Listen(settings Settings) error {
	l := &s.listener
	l.mu.Lock()
	defer l.mu.Unlock()
	if settings.Name == "" {
		settings.Listen = ""
	}
	if l.address == settings.Listen && slices.Equal(l.secrets, settings.Secrets) {
		return nil
	}
	if l.address != "" {
		l.close()
		l.port.Close()
		l.address = ""
	}
	if settings.Listen == "" {
		return nil
	}
	port, err := s.o.Network.Listen(settings.Listen)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(s.o.Peers.Context())
	l.address, l.secrets, l.close, l.port = settings.Listen, settings.Secrets, cancel, port
	context.AfterFunc(ctx, func() { port.Close() })
	s.o.Peers.Go(func() { s.accept(ctx, port, settings.Secrets) })
	return nil
}

// address returns where other regions reach this node, or "".
func (s *Service) address() string {
	if settings := s.o.Settings(); settings.Name != "" {
		return settings.Advertise
	}
	return ""
}

func (s *Service) accept(ctx context.Context, port net.Listener, secrets []string) {
	handshakes := make(chan struct{}, maxHandshakes)
	for ctx.Err() == nil {
		raw, err := port.Accept()
		if err != nil {
			if !errors.Is(err, net.ErrClosed) {
				s.o.Logger.Warn("cannot accept links from other regions", "error", err)
			}
			_ = throttle.Sleep(ctx, retryPause)
			continue
		}
		handshakes <- struct{}{}
		s.o.Peers.Go(func() {
			c, err := open[request](ctx, raw, secrets, tls.Server)
			<-handshakes
			if err != nil {
				s.o.Logger.Debug("a link was refused", "remote", raw.RemoteAddr().String(), "error", err)
				return
			}
			c.close(s.serveConn(c))
		})
	}
}

func (s *Service) serveConn(c *conn[request]) error {
	for previous := time.Now(); ; {
		r, err := c.receive(2 * idleLimit)
		switch {
		case err != nil:
			return err
		case r.Method == methodRenew: // it has crossed the reply to its command
			continue
		case r.MayDecline && !s.fitForCommands():
			return decline(c)
		case r.Lease != 0 && r.Lease <= time.Since(previous):
			return errLease
		}
		arrived := time.Now()
		if err := s.serveRequest(c, r, previous); err != nil {
			return err
		}
		previous = arrived
	}
}

// serveRequest runs a request and sends its responses. Its lease, if any, is counted from previous.
func (s *Service) serveRequest(c *conn[request], r *request, previous time.Time) error {
	r.next = c.next
	responses, began := make(chan *response), time.Now()
	s.o.Peers.Go(func() { s.respond(c.ctx, r, responses) })
	l := newLease(c, r, previous)
	for m, due := (&response{}), time.After(firstHeartbeat); !m.End; {
		select {
		case m = <-responses:
			l = lease{} // a reply may take long to send
		case <-due:
			if s.o.Hung() { // a heartbeat would keep the other region waiting here
				return errHung
			}
			m = &response{Heartbeat: true, Lease: l.offer()}
		case renewal := <-l.renewals:
			l.renew(renewal)
			continue
		case <-l.expired:
			return errLease
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		}
		m.Minority = r.waits(m, began) && s.inMinority()
		if m.Minority && r.MayDecline {
			return errMinority
		}
		m.Wall = s.o.Store.Now().UnixMilli()
		if err := c.encoder.Encode(m); err != nil {
			return err
		}
		due = time.After(heartbeat)
	}
	return nil
}

func (s *Service) respond(ctx context.Context, r *request, responses chan<- *response) {
	send := func(m *response) error {
		m.Body = s.codec.compress(m.Body)
		select {
		case responses <- m:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	end := &response{End: true}
	if err := s.dispatch(ctx, r, send); err != nil {
		end.Error = err.Error()
		if removed, ok := errors.AsType[removedError](err); ok {
			end.Removed = removed.id
		}
	}
	_ = send(end) // it fails only if the connection has ended
}

// removedError refuses a link to or from a removed region.
type removedError member

func (e removedError) Error() string { return fmt.Sprintf("region %s has been removed", e.name) }

// admitRegion checks that a request comes from a linked region, and is meant for this one.
func (s *Service) admitRegion(r *request) error {
	t := s.topology.Load()
	if r.To != t.self.id {
		return errors.New("another cluster answers at its address: a region that was restored from a backup, or " +
			"created again, must be removed and added")
	}
	if m, ok := find(t.removed, r.ID); ok {
		return removedError(m)
	}
	if _, ok := t.other(r.ID); !ok {
		return fmt.Errorf("it does not know region %s yet", r.Name)
	}
	if t.self.removed != 0 {
		return removedError(t.self)
	}
	return s.checkIdentity(t)
}

func (s *Service) dispatch(ctx context.Context, r *request, send func(*response) error) error {
	err := s.checkClock("this region's", r.Wall)
	if r.To != "" || (r.Method != methodInspect && r.Method != methodJoin) {
		err = cmp.Or(err, s.admitRegion(r))
	}
	if err != nil {
		return err
	}
	m := &response{}
	switch r.Method {
	case methodFollow:
		return s.serveFollow(ctx, r, send)
	case methodScan:
		return s.serveScan(ctx, r, send)
	case methodFetch:
		return s.serveFetch(r, send)
	case methodSubscribe:
		return s.serveSubscribe(ctx, r, send)
	case methodInspect:
		m.Candidate, err = s.inspect()
	case methodJoin:
		err = s.join(r)
	case methodCopy:
		m.Body, err = s.passCopy(ring.NodeID(r.Node), r.Body)
	case methodSettings:
		m.Settings = s.shared.Sum()
		m.Body, err = s.shared.Serve(r.Body)
	case methodVote:
		err = s.vote(r, m)
	case methodMatch:
		err = s.checkUnmoved(r.Rule)
	case methodExecute, methodRunAs:
		m.Body, err = s.serveHome(ctx, r)
	default:
		err = fmt.Errorf("its version does not know the request %q", r.Method)
	}
	if err != nil {
		return err
	}
	return send(m)
}
