package transaction

import (
	"bytes"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// A transaction runs on the client's node. A node whose disk is nearly full can store neither the transaction's writes
// nor the state that it fetches from other replicas, so it forwards the command to another node, which runs it as the
// same user. If no other node can, the transaction runs locally after all.

// forwardTimeout is how long another node may take for a transaction. The loss of a node is detected sooner.
const forwardTimeout = time.Minute

// errNotBehalf is the reply of a node that rejects a forwarded request.
const errNotBehalf = "CLUSTERDOWN this node does not run commands for such a client"

// declined lists the replies of a node that has done nothing, so that another may be tried. They are matched in full,
// because a script can return the same error codes after it has written.
var declined = []string{
	command.ErrDiskFull, errNotBehalf, command.ErrorText(cluster.ErrClusterDown), command.ErrorText(cluster.ErrClosed),
}

func isDeclined(reply []byte) bool {
	text, isError := bytes.CutPrefix(bytes.TrimSuffix(reply, []byte("\r\n")), []byte("-"))
	return isError && slices.Contains(declined, string(text))
}

// runRemote runs commands on another node for the request's client, and returns the last reply. ran is false if no node
// did anything.
func runRemote(r *command.Request, commands [][][]byte) (reply []byte, ran bool, err error) {
	encoded := encodeForwarded(r, commands)
	table := r.Handler.Table()
	repeatable := !slices.ContainsFunc(commands, func(args [][]byte) bool { return table.Find(args).HasEffect() })
	var slot object.Slot
	if at := r.Spec().KeyPositions(r.Args); len(at) > 0 {
		slot = object.SlotOf(r.Args[at[0]])
	}
	primaries, fallbacks := r.Handler.Cluster.Preference(slot)
	for _, node := range slices.Concat(primaries, fallbacks) {
		replies, err := r.Handler.Cluster.Forward(node, r.Session.User, encoded, forwardTimeout)
		reply = lastReply(replies, len(commands))
		switch {
		case repeatable && len(reply) == 0, err != nil && cluster.NotForwarded(err):
		case len(reply) == 0: // the node was lost or timed out
			return nil, true, cluster.ErrNoQuorum
		case isDeclined(reply):
		default:
			return reply, true, nil
		}
	}
	return nil, false, nil
}

// encodeForwarded returns the RESP that runs commands for the request's client.
func encodeForwarded(r *command.Request, commands [][][]byte) []byte {
	return appendCommands(appendCommands(nil, onBehalf(r)), commands...)
}

// IsForwarded reports whether commands in RESP begin like those of encodeForwarded.
func IsForwarded(commands []byte) bool {
	_, args, _ := command.Header(commands)
	name, _, _ := command.BulkOf(args)
	return string(name) == behalf
}

// RunAt runs a request on another node for its client, and returns the reply.
func RunAt(r *command.Request, node string, timeout time.Duration) ([]byte, error) {
	replies, err := r.Handler.Cluster.Forward(node, r.Session.User, encodeForwarded(r, [][][]byte{r.Args}), timeout)
	return lastReply(replies, 1), err
}

func appendCommands(b []byte, commands ...[][]byte) []byte {
	w := resp.Writer{Buf: b}
	for _, args := range commands {
		w.Array(len(args))
		for _, arg := range args {
			w.Bulk(arg)
		}
	}
	return w.Buf
}

// onBehalf returns the kindred.behalf command that recreates the client's session on another node.
func onBehalf(r *command.Request) [][]byte {
	s, q := r.Session, r.Quorum
	args := [][]byte{[]byte(behalf), {s.Out.Proto, s.DB, q.R, q.W, uint8(q.Strict)}}
	for _, w := range s.Watched {
		args = append(args, []byte(w.Name), append([]byte{w.DB, w.Shown}, w.Version...))
	}
	if s.NoTouch {
		args = append(args, []byte(noTouchOption), nil)
	}
	if rules := r.Handler.ClusterRules(s); r.OnClusterPort() {
		args = append(args, []byte(clusterOption), wire.AppendBool([]byte{byte(rules.Databases - 1)}, rules.OneSlot))
	}
	if s.Persona == frontend.Cluster && hasScript(r) {
		args = append(args, []byte(scopeOption), []byte(r.Handler.Cluster.OwnScope()))
	}
	return args
}

// hasScript reports whether a request is a script, or the EXEC of one. No other forwarded command reads the keyspace.
func hasScript(r *command.Request) bool {
	if r.Spec().FullName() != "exec" {
		return r.Spec().IsScript
	}
	isScript := func(args [][]byte) bool { return r.Handler.Table().Find(args).IsScript }
	return slices.ContainsFunc(r.Session.Transaction.Commands, isScript)
}

// lastReply returns the reply to the last of some forwarded commands, or the error with which a node has rejected the
// request. It returns nil if the connection ended before that reply.
func lastReply(replies []byte, commands int) []byte {
	if first, rest := nthReply(replies, 1); len(rest) == 0 && bytes.HasPrefix(first, []byte("-")) {
		return first
	}
	last, _ := nthReply(replies, 1+commands) // the first is that of kindred.behalf
	return last
}

// Forwardable returns the request as commands that another node can run, or nil if it must run locally.
func Forwardable(r *command.Request) [][][]byte {
	switch {
	case r.Spec().FullName() == "exec":
		return forwardableMulti(r)
	case r.Spec().NeedsTransaction():
		return [][][]byte{r.Args}
	default:
		return nil
	}
}

// forwardableMulti returns the session's MULTI ... EXEC, or nil if another node cannot run it.
func forwardableMulti(r *command.Request) [][][]byte {
	t := &r.Session.Transaction
	if !r.Session.Multi || t.Aborted || len(t.Commands) == 0 {
		return nil
	}
	if slices.ContainsFunc(r.Session.Watched, func(w frontend.Watched) bool { return swappedSince(r.Handler, w) }) {
		return nil // each node has its own count of swaps
	}
	for _, args := range t.Commands {
		if spec := r.Handler.Table().Find(args); !joinsTxn(spec) && !spec.Publishes() && !spec.Flushes() {
			return nil
		}
	}
	return slices.Concat([][][]byte{{[]byte("MULTI")}}, t.Commands, [][][]byte{r.Args})
}

// Forward runs the result of Forwardable on another node, waits, and replies. It reports false, without replying, if no
// node ran anything.
func Forward(r *command.Request, commands [][][]byte) bool {
	reply, ran, err := runRemote(r, commands)
	if !ran {
		return false
	}
	r.Handler.Tracker.RunsElsewhere(r.Session, commands)
	if s := r.Session; r.Spec().FullName() == "exec" {
		followSelect(s, s.Transaction.Commands, reply)
		command.EndMulti(s)
	}
	r.ReplyWith(reply, err)
	return true
}

// followSelect selects the database that is selected after an EXEC with the given reply.
func followSelect(s *frontend.Session, commands [][][]byte, reply []byte) {
	n, replies, _ := command.Header(reply)
	for _, args := range commands[:min(max(n, 0), len(commands))] {
		var one []byte
		one, replies, _ = command.FirstReply(replies)
		if isSelect(args) && len(one) > 0 && one[0] == '+' {
			if n, ok := wire.ParseInt(args[1]); ok {
				s.Update(func() { s.DB = uint8(n) })
			}
		}
	}
}

func isSelect(args [][]byte) bool { return len(args) == 2 && command.EqualFold(args[0], "select") }

// behalf is the first command of a forwarded request. It carries the client's protocol, database, quorum and watched
// keys. If it fails, nothing else in the request runs.
const behalf = "kindred.behalf"

// The options of kindred.behalf look like watched keys whose version has another length. Earlier releases ignore those.
const (
	noTouchOption = "no-touch"
	waitOption    = "wait"         // the value is the session's WaitID
	clusterOption = "cluster-port" // the value is the highest database, and whether keys must be of one slot
	scopeOption   = "scope"        // follows it; the value lists the slots of the client's node, and has an even length
)

func behalfSpec() command.Spec {
	return command.Spec{
		Name: behalf, Arity: -2, Flags: command.NoScript | command.Loading | command.Stale | command.Fast |
			command.NoAuth, Since: command.Kindred, Complexity: "O(1) for every watched key.",
		Summary: "Internal: sets the client state of a forwarded request.", Local: actOnBehalf,
	}
}

// kindred.behalf state [key version ...] [option value ...]
func actOnBehalf(r *command.Request) {
	s, state, keys := r.Session, r.Args[1], r.Args[2:]
	if s.RemoteAddr != command.PeerAddress || len(state) != 5 || len(keys)%2 != 0 || !r.HasDatabase(int64(state[1])) {
		r.Fail(errNotBehalf)
		s.Close = true
		return
	}
	var watched []frontend.Watched
	for ; len(keys) > 0; keys = keys[2:] {
		if version := bytes.Clone(keys[1]); len(version) == 2+versionSize {
			watched = append(watched, frontend.Watched{
				DB: version[0], Shown: version[1], Name: string(keys[0]), Version: version[2:],
				Swaps: r.Handler.Cluster.Swaps(version[1]),
			})
		} else if string(keys[0]) == noTouchOption {
			s.Update(func() { s.NoTouch = true })
		} else if string(keys[0]) == waitOption {
			s.WaitID = string(keys[1])
		} else if value := keys[1]; string(keys[0]) == clusterOption && len(value) == 2 {
			s.ForwardedRules = frontend.ClusterRules{Databases: int(value[0]) + 1, OneSlot: value[1] != 0}
		} else if string(keys[0]) == scopeOption && keyspace.Scope(value).Listed() != nil {
			s.ForwardedRules.Scope = string(value)
		}
	}
	s.Update(func() {
		s.SetProto(state[0])
		s.DB, s.Quorum, s.Watched = state[1], ring.Quorum{
			R: state[2], W: state[3], Strict: ring.Strictness(state[4]),
		}, watched
	})
	r.OK()
}
