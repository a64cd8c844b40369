package connection

import (
	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/tracking"
)

// pushes are messages to clients, to be sent when no lock is held.
type pushes []push

type push struct {
	to *tracking.Client
	// redirect is the client that is told in its place, 0 for none.
	redirect uint64
	node     string // of that client; empty for this one
	message  *forgetting
}

// forgetting tells a client to forget some keys, or all when there are none. It is encoded once for each form.
type forgetting struct {
	keys    []string
	encoded [2][]byte // for a subscriber that speaks RESP2, and for clients that speak RESP3
}

func (p *pushes) add(to []*tracking.Client, keys ...string) {
	if len(to) == 0 {
		return
	}
	message := &forgetting{keys: keys}
	for _, c := range to {
		*p = append(*p, push{c, c.Redirect, c.RedirectNode, message})
	}
}

// invalidations is the channel on which subscribers that speak RESP2 are told.
const invalidations = "__redis__:invalidate"

func (f *forgetting) bytes(version uint8) []byte {
	if b := f.encoded[version-2]; b != nil {
		return b
	}
	w := resp.Writer{Proto: version}
	if version == 2 {
		w.Push(3)
		w.BulkString("message")
		w.BulkString(invalidations)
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

// redirectTo sends the message to a client in place of another. One that speaks RESP2 has to be a subscriber.
func (f *forgetting) redirectTo(s *frontend.Session) {
	if version := s.Version(); version == 3 || s.Listens() {
		s.Push(f.bytes(version))
	}
}

// push sends messages. A client that speaks RESP2 cannot be sent its own.
func (h *Sessions) push(out pushes) {
	if len(out) == 0 {
		return
	}
	h.Clients.BeginPushes()
	defer h.Clients.EndPushes()
	for _, p := range out {
		switch own := p.to.To.(*frontend.Session); {
		case p.redirect != 0:
			h.redirect(p)
		case own.Version() == 3:
			own.Push(p.message.bytes(3))
		}
	}
}

// redirect sends a message to the client that is told in place of another.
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

// brokenRedirect tells a client that nobody is told in its place any more. It reports false when the client has ended
// that redirection.
func (h *Sessions) brokenRedirect(c *tracking.Client, redirect uint64) bool {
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

// Changed tells clients of keys that have changed.
func (h *Sessions) Changed(changes []feed.Change) {
	var out pushes
	t := &h.Caches
	t.mu.Lock()
	list := make([]tracking.Change, len(changes))
	for i, c := range changes {
		list[i] = tracking.Change{Key: c.Name, Author: t.own.of(c.Name, c.Digest, c.By, t.table.KnowsItself)}
		out.add(t.table.Changed(c.Name, list[i].Author), c.Name)
	}
	t.table.Broadcast(list, out.broadcast)
	t.mu.Unlock()
	h.push(out)
}

// broadcast adds what the clients with a prefix are told.
func (p *pushes) broadcast(_ string, changes []tracking.Change, to []*tracking.Client) {
	var all []string
	for _, c := range changes {
		all = append(all, c.Key)
	}
	var most []*tracking.Client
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
			p.add([]*tracking.Client{c}, others...)
		}
	}
	p.add(most, all...)
}

// Lost tells all clients to forget everything.
func (h *Sessions) Lost() {
	var all []*tracking.Client
	var out pushes
	t := &h.Caches
	t.mu.Lock()
	t.table.Forget()
	t.table.All(func(c *tracking.Client) { all = append(all, c) })
	out.add(all)
	t.mu.Unlock()
	h.push(out)
}
