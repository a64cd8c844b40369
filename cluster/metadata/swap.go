package metadata

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// An exchange of databases is a write of one small register that all nodes have: membership.Databases. The steward makes them, one
// after the other. Nodes may disagree about which that is, so each takes two rounds, as in CASPaxos (Rystsov 2018):
//
//	promise  each node tells what it has, and promises to accept nothing of a smaller version than that of the exchange.
//	accept   each node takes the new mapping, unless it has promised a greater version meanwhile.
//
// Both take most members, so the next exchange builds on every acknowledged one, whichever node makes it. Both also take all nodes that
// are connected: when the client has its OK they show the same. What gossip brings is taken whatever was promised, but does not count
// as accepted.
//
// Promises are in memory. Versions are times, and a node promises none from before its start: it may have promised a greater one.

const (
	stepExchange uint8 = iota // two databases: asks the steward to exchange them. The reply is an outcome
	stepPromise               // a version. The reply is yes or no, the greatest version that is promised or known, and the mapping
	stepAccept                // a mapping. The reply is as that to stepPromise
	stepLearn                 // a mapping, which a node that was away may lack
)

const (
	outcomeDone    uint8 = iota
	outcomeRefused       // nothing was done
	outcomeUnknown
)

const (
	no  uint8 = 0
	yes uint8 = 1
)

// promiseTries is how often an exchange is begun before others are taken to be always faster.
const promiseTries = 3

// errFewMembers says that databases were not exchanged.
var errFewMembers = fmt.Errorf("%w: an exchange of databases takes most members, and all nodes that are connected", coordinator.ErrClusterDown)

// Swap exchanges two databases, by the numbers that clients know. Without an error all nodes that can be reached show it.
// ErrClusterDown says that nothing was done.
func (e *Swapper) Swap(ctx context.Context, a, b uint8) error {
	id := e.peers.Steward(e.peers.Ring())
	if id == e.peers.Self {
		return e.exchange(a, b)
	}
	select {
	case r := <-e.peers.Send(id, peers.KindDatabases, []byte{stepExchange, a, b}, 2*e.peers.Settings().Timeout):
		switch {
		case errors.Is(r.Err, transport.ErrNotSent):
			return errFewMembers
		case r.Err != nil:
			return coordinator.ErrIndeterminate
		case r.Status != coordinator.StatusOK || len(r.Payload) != 1 || r.Payload[0] == outcomeRefused:
			return errFewMembers
		case r.Payload[0] != outcomeDone:
			return coordinator.ErrNoQuorum
		}
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-e.peers.Context().Done():
		return coordinator.ErrClosed
	}
}

// exchange makes an exchange, after those that this node is at.
func (e *Swapper) exchange(a, b uint8) error {
	patience := time.NewTimer(e.peers.Settings().Timeout / 2)
	defer patience.Stop()
	select {
	case e.turn <- struct{}{}:
		defer func() { <-e.turn }()
	case <-patience.C:
		return errFewMembers
	case <-e.peers.Context().Done():
		return coordinator.ErrClosed
	}
	above := e.peers.Members.Databases().Version
	for range promiseTries {
		version := e.peers.Stamp()
		if version <= above {
			version = (above>>16+1)<<16 | version&0xffff
		}
		p := e.poll(binary.BigEndian.AppendUint64([]byte{stepPromise}, version))
		if !p.enough {
			return errFewMembers
		}
		if p.refused {
			above = p.above
			continue
		}
		next := membership.Databases{Version: version, Stored: mappingOf(p.newest.Stored).exchanged(a, b)}
		if p = e.poll(appendDatabases([]byte{stepAccept}, next)); !p.enough || p.refused {
			return coordinator.ErrNoQuorum
		}
		return nil
	}
	return errFewMembers
}

// polled is what the nodes answer to a step.
type polled struct {
	enough  bool // all that are connected have answered, most members among them
	refused bool // by one at least
	above   uint64
	newest  membership.Databases
}

// poll takes a step at all nodes that can be reached. Members that lack data may have lost what they accepted, and do not count.
func (e *Swapper) poll(step []byte) (p polled) {
	nodes := e.peers.Ring().Nodes()
	answers := map[ring.NodeID]func() ([]byte, error){e.peers.Self: func() ([]byte, error) { return e.Serve(step) }}
	for _, node := range nodes {
		if node.ID != e.peers.Self && e.peers.Up(string(node.ID)) {
			replies := e.peers.Send(node.ID, peers.KindDatabases, step, e.peers.Settings().Timeout/2)
			answers[node.ID] = func() ([]byte, error) { return e.peers.Answer(replies) }
		}
	}
	members, votes, silent := 0, 0, false
	for _, node := range nodes {
		isMember := node.State != ring.Joining && !node.Gone()
		if isMember {
			members++
		}
		answer := answers[node.ID]
		if answer == nil {
			continue
		}
		switch err := p.take(answer()); {
		case err != nil:
			silent = silent || node.ID == e.peers.Self || e.peers.Up(string(node.ID))
		case isMember && !e.peers.IsLacking(node.ID):
			votes++
		}
	}
	p.enough = !silent && 2*votes > members
	return p
}

// take takes the answer of one node.
func (p *polled) take(answer []byte, err error) error {
	if err != nil {
		return err
	}
	if len(answer) < 9 {
		return coordinator.ErrMalformed
	}
	held, err := decodeDatabases(answer[9:])
	if err != nil {
		return err
	}
	p.refused = p.refused || answer[0] != yes
	p.above = max(p.above, binary.BigEndian.Uint64(answer[1:]))
	if held.Version > p.newest.Version {
		p.newest = held
	}
	return nil
}

// Serve answers kindDatabases.
func (e *Swapper) Serve(payload []byte) ([]byte, error) {
	if !e.peers.Started() {
		return nil, peers.ErrNotYet
	}
	if len(payload) == 0 {
		return nil, coordinator.ErrMalformed
	}
	step, rest := payload[0], payload[1:]
	switch {
	case step == stepExchange && len(rest) == 2:
		err := e.exchange(rest[0], rest[1])
		switch {
		case err == nil:
			return []byte{outcomeDone}, nil
		case errors.Is(err, coordinator.ErrClusterDown):
			return []byte{outcomeRefused}, nil
		}
		return []byte{outcomeUnknown}, nil
	case step == stepPromise && len(rest) == 8:
		return e.promise(binary.BigEndian.Uint64(rest)), nil
	case step == stepAccept, step == stepLearn:
		d, err := decodeDatabases(rest)
		if err != nil {
			return nil, err
		}
		if step == stepAccept {
			return e.accept(d), nil
		}
		e.peers.Members.TakeDatabases(d)
		return nil, nil
	}
	return nil, coordinator.ErrMalformed
}

// promise answers stepPromise.
func (e *Swapper) promise(version uint64) []byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	held := e.peers.Members.Databases()
	above := max(e.promised, held.Version, uint64(e.peers.Begun.UnixMilli())<<16)
	if version <= above {
		return appendDatabases(binary.BigEndian.AppendUint64([]byte{no}, above), held)
	}
	e.promised = version
	return appendDatabases(binary.BigEndian.AppendUint64([]byte{yes}, version), held)
}

// accept answers stepAccept. The mapping is kept, and in force, when it returns.
func (e *Swapper) accept(d membership.Databases) []byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	answer := no
	if e.promised == d.Version {
		e.peers.Members.TakeDatabases(d)
		if e.peers.Members.Databases().Version == d.Version {
			answer = yes
		}
	}
	return appendDatabases(binary.BigEndian.AppendUint64([]byte{answer}, e.promised), e.peers.Members.Databases())
}

// Tell tells a node that has just been connected of the mapping, unless there was never another.
func (e *Swapper) Tell(id ring.NodeID) {
	if !e.peers.Started() {
		return
	}
	if d := e.peers.Members.Databases(); d.Version > 0 {
		e.peers.Call(string(id), peers.KindDatabases, appendDatabases([]byte{stepLearn}, d), 0, func(transport.Reply) {})
	}
}

// A mapping is its version and what is stored elsewhere, up to the end of the message.
func appendDatabases(b []byte, d membership.Databases) []byte {
	return append(binary.BigEndian.AppendUint64(b, d.Version), d.Stored...)
}

func decodeDatabases(b []byte) (d membership.Databases, err error) {
	if len(b) < 8 {
		return d, coordinator.ErrMalformed
	}
	d = membership.Databases{Version: binary.BigEndian.Uint64(b), Stored: bytes.Clone(b[8:])}
	return d, d.Validate()
}
