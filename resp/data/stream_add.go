package data

import (
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/resp/command"
)

// addition holds the arguments of XADD, or those of XTRIM, which are the trimming options only.
type addition struct {
	trim      *kind.StreamTrim
	noMake    bool          // the stream must exist
	automatic bool          // the store chooses the ID's sequence number
	wholly    bool          // and its milliseconds
	ID        kind.StreamID // the explicit parts
	fields    [][]byte

	producer, iid []byte // of an idempotent producer, else nil

	policy             kind.ReferencePolicy
	limit              int64
	hasPolicy, limited bool
}

// maxApproximate bounds an approximate trim without a LIMIT, as in Redis: a hundred blocks.
const maxApproximate = 10_000

// parseAdded parses the arguments. On failure it writes the error reply.
func parseAdded(c *command.Call, adds bool) (a addition, ok bool) {
	i, found := 2, false
	for ; i < len(c.Args) && !found; i++ {
		i, found, ok = a.parseOption(c, i, adds)
		if !ok {
			return a, false
		}
	}
	a.fields = c.Args[i:]
	if failure := a.check(c, adds); failure != "" {
		c.Fail(failure)
		return a, false
	}
	if a.trim != nil {
		a.trim.Policy = a.policy
	}
	if a.trim != nil && a.trim.Approximate {
		a.trim.Limit = a.limit
		if !a.limited {
			a.trim.Limit = maxApproximate
		}
	}
	if a.producer != nil && a.iid == nil {
		a.iid = contentIID(a.fields)
	}
	return a, true
}

// parseOption parses the option or the ID at argument i, and returns where its last argument is. On failure it writes
// the error reply.
func (a *addition) parseOption(c *command.Call, i int, adds bool) (last int, isID, ok bool) {
	more := len(c.Args) - 1 - i
	switch policy, isPolicy := referencePolicyOf(c.Args[i]); {
	case adds && c.Is(i, "*"):
		a.automatic, a.wholly = true, true
		return i, true, true
	case more > 0 && (c.Is(i, "maxlen") || c.Is(i, "minid")):
		i, ok = trimming(c, a, i, more)
		return i, false, ok
	case more > 0 && c.Is(i, "limit"):
		a.limited = true
		a.limit, ok = c.Int(i + 1)
		if ok && a.limit < 0 {
			c.Fail("ERR The LIMIT argument must be >= 0.")
			ok = false
		}
		return i + 1, false, ok
	case isPolicy && !a.hasPolicy:
		a.policy, a.hasPolicy = policy, true
		return i, false, true
	case !adds:
		c.Fail(command.ErrSyntax)
		return i, false, false
	case c.Is(i, "nomkstream"):
		a.noMake = true
		return i, false, true
	case more > 0 && c.Is(i, "idmpauto"), more > 1 && c.Is(i, "idmp"):
		i, ok = parseProducer(c, a, i)
		return i, false, ok
	}
	a.ID, a.automatic, ok = newID(c.Args[i])
	if !ok {
		c.Fail(errStreamID)
	} else if a.producer != nil && !c.Access.Replays() { // a master replicates the ID that it has chosen
		c.Fail("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs")
		ok = false
	}
	return i, true, ok
}

// check reports arguments that do not go together.
func (a *addition) check(c *command.Call, adds bool) (failure string) {
	switch {
	case a.limit > 0 && a.trim == nil:
		return "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"
	case !adds && a.trim == nil:
		return "ERR syntax error, XTRIM must be called with a trimming strategy"
	case a.limited && (a.trim == nil || !a.trim.Approximate):
		return "ERR syntax error, LIMIT cannot be used without the special ~ option"
	case adds && (len(a.fields) < 2 || len(a.fields)%2 == 1):
		return command.WrongArity(c.Spec())
	case adds && !a.automatic && a.ID == kind.StreamID{}:
		return "ERR The ID specified in XADD must be greater than 0-0"
	default:
		return ""
	}
}

// newID reads an ID whose sequence number may be left to the store by an asterisk.
func newID(arg []byte) (id kind.StreamID, automatic, ok bool) {
	if n := len(arg); n > 2 && string(arg[n-2:]) == "-*" {
		id.MS, ok = parseUnsigned(arg[:n-2])
		return id, true, ok
	}
	id, ok = parseID(arg, 0)
	return id, false, ok
}

// trimming reads MAXLEN or MINID at i and returns where its last argument is.
func trimming(c *command.Call, a *addition, i, more int) (last int, ok bool) {
	if a.trim != nil {
		c.Fail("ERR syntax error, MAXLEN and MINID options at the same time are not compatible")
		return i, false
	}
	a.trim = &kind.StreamTrim{ByLength: c.Is(i, "maxlen")}
	i++
	if more > 1 && (c.Is(i, "~") || c.Is(i, "=")) {
		a.trim.Approximate = c.Is(i, "~")
		i++
	}
	if !a.trim.ByLength {
		a.trim.MinID, ok = ID(c, i)
		return i, ok
	}
	a.trim.MaxLength, ok = c.Int(i)
	if ok && a.trim.MaxLength < 0 {
		c.Fail("ERR The MAXLEN argument must be >= 0.")
		ok = false
	}
	return i, ok
}

// XADD key [NOMKSTREAM] [KEEPREF|DELREF|ACKED] [IDMPAUTO pid|IDMP pid iid] [MAXLEN|MINID [=|~] threshold [LIMIT count]]
// *|id field value [field value ...]: the entry's ID. It is greater than all IDs on the R replicas that were read, and
// no other node generates the same automatic ID.
func xAdd(c *command.Call) {
	a, ok := parseAdded(c, true)
	if !ok {
		return
	}
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.Stream)
	switch {
	case !ok:
		return
	case o == nil && a.noMake:
		c.Reply.Null()
		return
	}
	if replyDuplicate(c, o, &a) {
		return
	}
	h := kind.HeadOf(o)
	if failure := a.checkID(h); failure != "" {
		c.Fail(failure)
		return
	}
	e := c.Access.Edit(key)
	kind.BeginStream(e)
	// Each region has a first primary, so none becomes the home of a shared stream.
	shared := c.Access.Shared(c.Key(1)) && !mutant.Breaks("region-untagged-ids")
	writer := c.Access.Writer(e)
	home := h.IsHome(writer, c.Command.AtFirstPrimary && !shared)
	id := a.ID
	switch {
	case a.wholly:
		id, _ = h.NextID(e.Dot(), home)
	case a.automatic:
		id, _ = h.NextIDIn(id.MS, e.Dot(), home)
	}
	if !a.automatic || !home {
		writer = 0
	}
	kind.AddEntry(e, id, a.fields, writer)
	if a.producer != nil {
		remember(c, o, kind.Message{Producer: a.producer, IID: a.iid, ID: id})
	}
	if a.trim != nil {
		a.trim.Apply(e.Object(), func() *object.Edit { return e })
	}
	c.Reply.BulkString(id.String())
}

// checkID returns the error reply if a stream with this head cannot take the entry, or "".
func (a *addition) checkID(h *kind.StreamHead) string {
	switch {
	case h.Last == kind.MaxStreamID, a.wholly && h.Exhausted():
		return errExhausted
	case a.wholly:
		return ""
	case a.automatic && (a.ID.MS < h.Last.MS || (a.ID.MS == h.Last.MS && h.MillisecondExhausted())):
		return errSmallID
	case !a.automatic && !h.Last.Before(a.ID):
		return errSmallID
	default:
		return ""
	}
}

// XTRIM key MAXLEN|MINID [=|~] threshold [LIMIT count] [KEEPREF|DELREF|ACKED]: the number of entries removed.
func xTrim(c *command.Call) {
	a, ok := parseAdded(c, false)
	if !ok {
		return
	}
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.Stream)
	if !ok {
		return
	}
	removed := a.trim.Apply(o, func() *object.Edit { return c.Access.Edit(key) })
	countChanges(c, key, int(removed))
	c.Reply.Int(removed)
}

// XDEL key id [id ...]: the number of entries removed.
func xDel(c *command.Call) {
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.Stream)
	if !ok {
		return
	}
	if o == nil {
		c.Reply.Int(0)
		return
	}
	ids, ok := ids(c, 2)
	if !ok {
		return
	}
	removed := int64(0)
	for _, id := range ids {
		// Start the edit only for an existing entry, because an edit must not be empty.
		if !kind.HasEntry(o, id) {
			continue
		}
		if kind.RemoveEntry(c.Access.Edit(key), id) {
			removed++
		}
	}
	if removed > 0 {
		kind.EndRemovals(c.Access.Edit(key))
	}
	countChanges(c, c.Key(1), removed)
	c.Reply.Int(removed)
}

// XSETID key last-id [ENTRIESADDED count] [MAXDELETEDID id]
func xSetID(c *command.Call) {
	last, ok := ID(c, 2)
	if !ok {
		return
	}
	added, maxDeleted, ok := setIDOptions(c, last)
	if !ok {
		return
	}
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.Stream)
	if !ok {
		return
	}
	if o == nil {
		c.Fail(ErrNoKey)
		return
	}
	top, _ := kind.LastEntry(o)
	switch {
	case last.Before(kind.HeadOf(o).MaxDeleted) && !c.Access.Replays(): // Redis 7.0 takes and replicates it
		c.Fail("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id")
	case last.Before(top):
		c.Fail("ERR The ID specified in XSETID is smaller than the target stream top item")
	case added != nil && *added < uint64(kind.StreamLength(o)):
		c.Fail("ERR The entries_added specified in XSETID is smaller than the target stream length")
	default:
		kind.SetStream(c.Access.Edit(key), last, added, maxDeleted)
		c.Reply.SimpleString("OK")
	}
}

// setIDOptions parses the options after the ID. On failure it writes the error reply.
func setIDOptions(c *command.Call, last kind.StreamID) (added *uint64, maxDeleted *kind.StreamID, ok bool) {
	for i := 3; i < len(c.Args); i += 2 {
		switch more := i+1 < len(c.Args); {
		case more && c.Is(i, "entriesadded"):
			n, ok := c.Int(i + 1)
			if !ok {
				return nil, nil, false
			}
			if n < 0 {
				c.Fail("ERR entries_added must be positive")
				return nil, nil, false
			}
			count := uint64(n)
			added = &count
		case more && c.Is(i, "maxdeletedid"):
			id, ok := ID(c, i+1)
			if !ok {
				return nil, nil, false
			}
			if last.Before(id) && !c.Access.Replays() { // Redis 7.0 rewrites such a stream with it
				c.Fail("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id")
				return nil, nil, false
			}
			maxDeleted = nil
			if id != (kind.StreamID{}) { // which means none, as in Redis
				maxDeleted = &id
			}
		default:
			c.Fail(command.ErrSyntax)
			return nil, nil, false
		}
	}
	return added, maxDeleted, true
}
