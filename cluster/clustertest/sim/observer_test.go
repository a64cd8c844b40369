package sim

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unsafe"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// observer records every run of a command at any coordinator: what it changed and what it had seen. It wraps the real
// runner, so it sees objects as the command does and does not rely on what contexts claim to cover.
type observer struct {
	start time.Time

	mu        sync.Mutex // guards the fields below
	changes   map[string][]*change
	byOp      map[int][]*change
	latest    map[delivery]*change
	tokens    map[string][]version
	proposing map[*engine.Access]map[object.Key]*change // the latest change of each key in a running proposal
}

// delivery identifies one arrival of a command at a coordinator. A coordinator reuses the Command, but makes a new
// string for the name of its key each time.
type delivery struct {
	command *cluster.Command
	name    *byte
}

func deliveryOf(c *cluster.Command) delivery {
	return delivery{c, unsafe.StringData(c.Key(c.FirstKey).Name)}
}

func newObserver() *observer {
	return &observer{
		start: time.Now(), changes: map[string][]*change{}, byOp: map[int][]*change{},
		latest: map[delivery]*change{},
		tokens: map[string][]version{}, proposing: map[*engine.Access]map[object.Key]*change{},
	}
}

// A client's command is sent as "sim", its id and the command itself, so that the observer can attribute each run.
const (
	envelope     = "sim"
	envelopeArgs = 2
)

// Simulation-only commands that work directly on the cells of a set.
const (
	cmdAdd    = "sim.add"    // key member ...
	cmdRemove = "sim.remove" // key member ...
	cmdSee    = "sim.see"    // key → context token
)

// runner is the runner of one run of a node.
type runner struct {
	w       *observer
	run     int
	product cluster.Runner
}

// Run runs a command and records it.
func (r runner) Run(access *engine.Access, c *cluster.Command) {
	r.w.advanceProposals(access)
	defer r.w.advanceProposals(access)
	if strings.HasPrefix(string(c.Args[c.FirstKey]), account) {
		r.product.Run(access, c) // see checkTransfers
		return
	}
	id, inner := 0, *c
	if string(c.Args[0]) == envelope {
		id, _ = strconv.Atoi(string(c.Args[1]))
		inner.Args = c.Args[envelopeArgs:]
		at := keyAt(string(inner.Args[0]))
		inner.FirstKey, inner.LastKey, inner.KeyStep = at, at, 1
	}
	key := inner.Key(inner.FirstKey)
	before := access.Raw(key)
	touches := -1
	if edit := access.Edited(key); edit != nil { // by an earlier command of a proposal; it will change in place
		touches = edit.Touches()
		before, _ = object.Decode(object.Append(nil, access.WithContext(key, before)))
	}
	switch string(inner.Args[0]) {
	case cmdAdd:
		e := access.Edit(key)
		for _, member := range inner.Args[2:] {
			e.Put(memberCell(member), []byte(strconv.Itoa(id)))
		}
		inner.Reply = append(inner.Reply, "+OK\r\n"...)
	case cmdRemove:
		removeMembers(access, key, inner.Args[2:])
		inner.Reply = append(inner.Reply, "+OK\r\n"...)
	case cmdSee:
		var t object.Token
		if before != nil {
			t.Context = before.Context
		}
		inner.Reply = append(inner.Reply, "+"+object.EncodeToken(key, t)+"\r\n"...)
	default:
		r.product.Run(access, &inner)
	}
	c.Reply = inner.Reply
	if access.Refused() != nil {
		r.w.drop(c)
		return
	}
	r.note(access, id, c, &inner, key, before, touches)
}

func memberCell(member []byte) object.CellName {
	return object.CellName(append([]byte{byte(object.Set)}, member...))
}

func removeMembers(access *engine.Access, key object.Key, members [][]byte) {
	for _, member := range members {
		if o := access.Object(key); o != nil && o.Cell(memberCell(member)) != nil {
			access.Edit(key).Remove(memberCell(member))
		}
	}
}

// drop discards the record of a run that had no effect: the store aborted it and may run it again. A client that
// resends a command uses a new copy of it.
func (w *observer) drop(sent *cluster.Command) {
	w.mu.Lock()
	defer w.mu.Unlock()
	ch := w.latest[deliveryOf(sent)]
	if ch == nil {
		return
	}
	delete(w.latest, deliveryOf(sent))
	without := func(changes []*change) []*change {
		return slices.DeleteFunc(changes, func(c *change) bool { return c == ch })
	}
	w.changes[ch.key], w.byOp[ch.opID] = without(w.changes[ch.key]), without(w.byOp[ch.opID])
}

// note records the effect of a run; sent is the command in its envelope, and touches those of the key's edit before.
func (r runner) note(
	access *engine.Access, id int, sent, c *cluster.Command, key object.Key, before *object.Object, touches int,
) {
	r.w.drop(sent)
	w := r.w
	ch := &change{
		opID: id, key: key.Name, name: string(c.Args[0]), at: time.Since(w.start), run: r.run,
		atFallback: access.IsFallback(),
	}
	if before != nil {
		ch.base = slices.Clone(before.Context)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if edit := access.Edited(key); edit != nil && edit.Touches() != touches {
		proposed := edit.Dot().Node != access.Writer(edit)
		if !proposed {
			edit.KeepRevision() // as the store does when the txn function returns
		}
		ch.compare(before, edit)
		if proposed {
			w.noteProposal(access, key, ch)
		}
		if token := tokenOf(c.Args); token != "" {
			ch.killed = append(ch.killed, w.tokens[token]...)
			passed, _ := object.DecodeToken(key, []byte(token)) // the command has accepted it
			ch.token = passed.Context
		}
	} else if token := tokenIn(c.Reply); token != "" && c.Mode&cluster.Write == 0 {
		w.tokens[token] = versionsOf(before)
	}
	if ch.proposal == nil { // which may be committed although the command runs again
		w.latest[deliveryOf(sent)] = ch
	}
	if ch.dot.Time != 0 {
		w.changes[key.Name] = append(w.changes[key.Name], ch)
	}
	if id != 0 {
		w.byOp[id] = append(w.byOp[id], ch)
	}
}

// compare determines which versions the edit wrote and which it removed from before.
func (c *change) compare(before *object.Object, edit *object.Edit) {
	c.dot, c.wrote = edit.Dot(), map[version]uint64{}
	after := edit.Object()
	c.buries = after.Tombstone()
	for cell := range after.From("") {
		for _, v := range cell.Versions {
			if v.Dot == c.dot {
				c.wrote[version{cell.Clone().Name, v.Dot}] = xxh3.Hash(v.Value())
			}
		}
	}
	for _, v := range versionsOf(before) {
		if !alive(after, v) {
			c.killed = append(c.killed, v)
		}
	}
}

func versionsOf(o *object.Object) []version {
	if o == nil {
		return nil
	}
	var out []version
	for cell := range o.From("") {
		for _, v := range cell.Versions {
			out = append(out, version{cell.Clone().Name, v.Dot})
		}
	}
	return out
}

func alive(o *object.Object, v version) bool {
	cell := o.Cell(v.cell)
	if cell == nil {
		return false
	}
	for i := range cell.Versions {
		if cell.Versions[i].Dot == v.dot {
			return true
		}
	}
	return false
}

// tokenOf is the context token that a write carries.
func tokenOf(args [][]byte) string {
	switch name := string(args[0]); {
	case name == "resolve":
		return string(args[2])
	case name == "set" && len(args) > 4 && string(args[3]) == "context":
		return string(args[4])
	}
	return ""
}

// tokenIn is the context token in the reply of sim.see or siblings.
func tokenIn(reply []byte) string {
	lines := bytes.SplitN(reply, []byte("\r\n"), 4)
	switch {
	case len(lines) >= 2 && bytes.HasPrefix(reply, []byte("+")):
		return string(lines[0][1:])
	case len(lines) == 4 && bytes.HasPrefix(reply, []byte("*")):
		return string(lines[2])
	}
	return ""
}

// history combines the observed changes with the outcomes that the clients saw.
func (w *observer) history(ops []*op, f final) *history {
	w.mu.Lock()
	defer w.mu.Unlock()
	h := &history{ops: ops, changes: map[string][]*change{}, tokens: w.tokens}
	for key, changes := range w.changes {
		h.changes[key] = slices.Clone(changes)
	}
	for _, o := range ops {
		o.changes = slices.Clone(w.byOp[o.id])
		for _, c := range o.changes {
			c.op, c.amount = o, o.amount
		}
		if len(o.changes) == 1 {
			o.run, o.atFallback = o.changes[0].run, o.changes[0].atFallback
		}
	}
	h.dropUncommitted(f)
	return h
}
