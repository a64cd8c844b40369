package connection

import (
	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/frontend"
)

// pushes collects invalidations to be sent once no lock is held.
type pushes []push

type push struct {
	to *trackingClient
	// redirect is the id of the client that receives the invalidation instead, or 0.
	redirect uint64
	node     string // the redirect target's node; "" for this node
	message  *invalidation
	// checksACL is set for the keys of a BCAST client, which it has not read and may have no permission for.
	checksACL bool
}

// invalidation is a message that invalidates keys, or all keys if there are none. It is encoded once per protocol
// version.
type invalidation struct {
	keys    []string
	encoded [2][]byte // RESP2 (as a pub/sub message) and RESP3
}

func (p *pushes) add(to []*trackingClient, keys ...string) {
	if len(to) == 0 {
		return
	}
	message := &invalidation{keys: keys}
	for _, c := range to {
		*p = append(*p, push{c, c.Redirect, c.RedirectNode, message, c.Broadcast && keys != nil})
	}
}

// invalidationChannel is the channel on which RESP2 subscribers receive invalidations.
const invalidationChannel = "__redis__:invalidate"

func (f *invalidation) bytes(version uint8) []byte {
	if b := f.encoded[version-2]; b != nil {
		return b
	}
	w := resp.Writer{Proto: version}
	if version == 2 {
		w.Push(3)
		w.BulkString("message")
		w.BulkString(invalidationChannel)
	} else {
		w.Push(2)
		w.BulkString("invalidate")
	}
	if f.keys == nil {
		w.Null()
	} else {
		w.Array(len(f.keys))
		for _, key := range f.keys {
			w.BulkString(key)
		}
	}
	f.encoded[version-2] = w.Buf
	return w.Buf
}

// redirectTo sends the message to a redirect target. A RESP2 target must be subscribed.
func (f *invalidation) redirectTo(s *frontend.Session) {
	if version := s.Version(); version == 3 || s.IsSubscribed() {
		s.Push(f.bytes(version))
	}
}

// push sends invalidations. A RESP2 client can receive them only through redirection.
func (h *Sessions) push(out pushes) {
	if len(out) == 0 {
		return
	}
	h.Clients.BeginPushes()
	defer h.Clients.EndPushes()
	for _, p := range out {
		own := p.to.To.(*frontend.Session)
		if p.checksACL {
			if keys := h.ReadableKeys(own, p.message.keys); len(keys) == 0 {
				continue
			} else if len(keys) < len(p.message.keys) {
				p.message = &invalidation{keys: keys}
			}
		}
		switch {
		case p.redirect != 0:
			h.redirect(p)
		case own.Version() == 3:
			own.Push(p.message.bytes(3))
		}
	}
}

// redirect sends an invalidation to its redirect target.
func (h *Sessions) redirect(p push) {
	if p.node != "" {
		queued := h.relay(p)
		if !queued {
			h.relayFailed(p)
		}
		return
	}
	if s := h.Clients.Client(p.redirect); s != nil {
		p.message.redirectTo(s)
		return
	}
	h.brokenRedirect(p.to, p.redirect)
}

// brokenRedirect notifies a client that its redirect target is gone. It returns false if the client has already ended
// that redirection.
func (h *Sessions) brokenRedirect(c *trackingClient, redirect uint64) bool {
	t := &h.Caches
	t.mu.Lock()
	has := t.table.Has(c) && c.Redirect == redirect
	if has {
		c.Broken = true
	}
	t.mu.Unlock()
	s := c.To.(*frontend.Session)
	if !has {
		return false
	}
	s.Update(func() { s.Tracking.Broken = s.Tracking.On })
	if s.Version() == 3 {
		w := resp.Writer{Proto: 3}
		w.Push(2)
		w.BulkString("tracking-redir-broken")
		w.Int(int64(redirect))
		s.Push(w.Buf)
	}
	return true
}

// Changed sends invalidations for changed keys.
func (h *Sessions) Changed(changes []feed.Change) {
	var out pushes
	t := &h.Caches
	t.mu.Lock()
	list := make([]trackedChange, len(changes))
	for i, c := range changes {
		list[i] = trackedChange{Key: c.Name, Author: t.own.of(c.Name, c.Digest, c.By, t.table.HasNoLoop)}
		out.add(t.table.Changed(c.Name, list[i].Author), c.Name)
	}
	t.table.Broadcast(list, out.broadcast)
	t.mu.Unlock()
	h.push(out)
}

// broadcast adds the invalidations for the BCAST clients of one prefix.
func (p *pushes) broadcast(_ string, changes []trackedChange, to []*trackingClient) {
	var all []string
	for _, c := range changes {
		all = append(all, c.Key)
	}
	var most []*trackingClient
	for _, c := range to {
		if !c.NoLoop {
			most = append(most, c)
			continue
		}
		var others []string
		for _, change := range changes {
			if change.Author != c.ID {
				others = append(others, change.Key)
			}
		}
		if len(others) > 0 {
			p.add([]*trackingClient{c}, others...)
		}
	}
	p.add(most, all...)
}

// Lost invalidates the whole cache of every tracking client.
func (h *Sessions) Lost() {
	var all []*trackingClient
	var out pushes
	t := &h.Caches
	t.mu.Lock()
	t.table.Forget()
	t.table.All(func(c *trackingClient) { all = append(all, c) })
	out.add(all)
	t.mu.Unlock()
	h.push(out)
}
