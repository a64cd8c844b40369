package transaction

import (
	"bytes"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// A step runs at the node that its client is connected to. A node whose disk is nearly full cannot keep what a step
// adds, nor what other nodes know of its keys. So it has another node run the client's command, as an errand of the
// user. Where no other node can, the step runs here after all.

// elsewherePatience is how long another node may take for a step. The loss of a node is noticed sooner.
const elsewherePatience = time.Minute

// errNotBehalf is the reply of a node that runs nothing for a client.
const errNotBehalf = "CLUSTERDOWN this node does not run commands for such a client"

// declined are replies of a node that has done nothing, where another may do it. They are whole texts: a script may
// have errors with codes like these, after it has written.
var declined = []string{
	command.ErrNoRoom, errNotBehalf, command.ErrorText(cluster.ErrClusterDown), command.ErrorText(cluster.ErrClosed),
}

func isDeclined(reply []byte) bool {
	text, isError := bytes.CutPrefix(bytes.TrimSuffix(reply, []byte("\r\n")), []byte("-"))
	return isError && slices.Contains(declined, string(text))
}

// runElsewhere has another node run commands for the request's client. reply is that to the last of them. ran is false
// when no node has done anything.
func runElsewhere(r *command.Request, commands [][][]byte, readOnly bool) (reply []byte, ran bool, err error) {
	var w resp.Writer
	for _, args := range append([][][]byte{onBehalf(r)}, commands...) {
		w.Array(len(args))
		for _, arg := range args {
			w.Bulk(arg)
		}
	}
	var slot object.Slot
	if at := r.Spec().Places(r.Args); len(at) > 0 {
		slot = object.SlotOf(r.Args[at[0]])
	}
	primaries, fallbacks := r.Handler.Cluster.Preference(slot)
	for _, node := range slices.Concat(primaries, fallbacks) {
		replies, err := r.Handler.Cluster.Errand(node, r.Session.User, w.Buf, elsewherePatience)
		switch reply = lastReply(replies); {
		case readOnly && len(reply) == 0, err != nil && cluster.NoErrand(err):
		case len(reply) == 0: // the node was lost, or is late
			return nil, true, cluster.ErrNoQuorum
		case isDeclined(reply):
		default:
			return reply, true, nil
		}
	}
	return nil, false, nil
}

// onBehalf is the command by which another connection comes to be like that of the request's client.
func onBehalf(r *command.Request) [][]byte {
	s, q := r.Session, r.Quorum
	args := [][]byte{[]byte(behalf), {s.Out.Proto, s.DB, q.R, q.W, uint8(q.Strict)}}
	for _, w := range s.Watched {
		args = append(args, []byte(w.Name), append([]byte{w.DB, w.Shown}, w.Version...))
	}
	return args
}

// lastReply is the last of some replies, empty for none.
func lastReply(replies []byte) (last []byte) {
	for len(replies) > 0 {
		first, rest, ok := command.FirstReply(replies)
		if !ok {
			return nil
		}
		last, replies = first, rest
	}
	return last
}

// Forwardable is the request as commands that another node can run, nil when it has to run here.
func Forwardable(r *command.Request) [][][]byte {
	switch {
	case r.Spec().FullName() == "exec":
		return transactionErrand(r)
	case r.Spec().NeedsTransaction():
		return [][][]byte{r.Args}
	default:
		return nil
	}
}

// transactionErrand is the client's transaction, when another node can run it.
func transactionErrand(r *command.Request) [][][]byte {
	t := &r.Session.Transaction
	if !r.Session.Multi || t.Faulty || len(t.Commands) == 0 {
		return nil
	}
	for _, args := range t.Commands {
		if spec := r.Handler.Table().Find(args); !joinsStep(spec) && !spec.Publishes() && !spec.Flushes() {
			return nil
		}
	}
	return slices.Concat([][][]byte{{[]byte("MULTI")}}, t.Commands, [][][]byte{r.Args})
}

// Forward has another node run what Forwardable has returned, waits for that, and replies. It reports false, without a
// reply, when no node has run anything.
func Forward(r *command.Request, commands [][][]byte) bool {
	reply, ran, err := runElsewhere(r, commands, r.Spec().ChangesNothing())
	if !ran {
		return false
	}
	if s := r.Session; r.Spec().FullName() == "exec" {
		db := selected(s.Transaction.Commands, reply, s.DB)
		command.EndMulti(s)
		s.Update(func() { s.DB = db })
	}
	r.Answer(reply, err)
	return true
}

// selected is the database that a transaction has left its client in.
func selected(commands [][][]byte, reply []byte, db uint8) uint8 {
	n, replies, _ := command.Header(reply)
	for _, args := range commands[:min(max(n, 0), len(commands))] {
		var one []byte
		one, replies, _ = command.FirstReply(replies)
		if len(args) == 2 && command.EqualFold(args[0], "select") && len(one) > 0 && one[0] == '+' {
			if n, ok := command.ParseInt(args[1]); ok {
				db = uint8(n)
			}
		}
	}
	return db
}

// behalf is the name of the command that begins an errand for a client: with its protocol, database and quorum, and the
// keys that it watches. Where it fails nothing else of the errand is run.
const behalf = "kindred.behalf"

func behalfSpec() command.Spec {
	return command.Spec{
		Name: behalf, Arity: -2, Flags: command.NoScript | command.Loading | command.Stale | command.Fast |
			command.NoAuth, Since: command.Kindred, Complexity: "O(1) for every watched key.",
		Summary: "A step of commands that another node runs: has it know about the client.", Local: actOnBehalf,
	}
}

// kindred.behalf manner [key version ...]
func actOnBehalf(r *command.Request) {
	s, manner, keys := r.Session, r.Args[1], r.Args[2:]
	if s.RemoteAddr != command.PeerAddress || len(manner) != 5 || len(keys)%2 != 0 || !r.HasDatabase(int64(manner[1])) {
		r.Fail(errNotBehalf)
		s.Close = true
		return
	}
	var watched []frontend.Watched
	for ; len(keys) > 0; keys = keys[2:] {
		if version := bytes.Clone(keys[1]); len(version) == 2+versionSize {
			watched = append(watched,
				frontend.Watched{DB: version[0], Shown: version[1], Name: string(keys[0]), Version: version[2:]})
		}
	}
	s.Update(func() {
		s.SetProto(manner[0])
		s.DB, s.Quorum, s.Watched = manner[1], quorum.Choice{
			R: manner[2], W: manner[3], Strict: quorum.Strictness(manner[4]),
		}, watched
	})
	r.OK()
}
