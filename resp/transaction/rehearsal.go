package transaction

import (
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// Some commands of scripts and transactions ask other nodes: KEYS, SCAN, DBSIZE, PUBSUB and the like. A step that has
// keys must not wait for that. It holds appliers, and may run on the very goroutine that has to read the answers. So
// such a run is dropped, and the body is rehearsed: it runs without keys, on a goroutine of its own, and without
// effect. The answers that it gets are kept for the runs that follow.

// asksOthers reports whether a command may wait for other nodes, also within a step.
func asksOthers(s *command.Spec) bool { return s.MayWait != nil && !s.OnKeys() }

// answers are what a step has been answered by other nodes.
type answers struct {
	kept  map[asked]answer
	bytes int            // about what they take
	times map[string]int // how often the present run has asked each
	open  *question      // that has ended the last run
}

const (
	// mostAnswered bounds the bytes of answers that are kept: a script may ask in an endless loop.
	mostAnswered = 256 << 20
	// answerSize is what an answer, or a key in it, takes besides its texts.
	answerSize = 128
)

var errAsksMuch = errors.New("the script has asked other nodes for more than 256 MB")

// asked names a question. A script may want to know the same again, as from RANDOMKEY.
type asked struct {
	text   string
	before int
}

// question is a request to other nodes. get waits for them.
type question struct {
	asked
	get func(*Txn) answer
}

// answer is the reply to a command, or a list of keys.
type answer struct {
	reply []byte
	keys  []object.Key
	err   error
}

// ask runs such a command, and corrects its reply for what the step has changed. It reports false when the run has to
// end instead.
func (s *Txn) ask(w *resp.Writer, spec *command.Spec, args [][]byte) bool {
	reply, ok := s.fetch(spec, args, w.Proto)
	return ok && s.amend(w, spec, args, reply)
}

// fetch is the reply of such a command, which knows nothing of the step's changes.
func (s *Txn) fetch(spec *command.Spec, args [][]byte, proto uint8) (reply []byte, ok bool) {
	if s.behind {
		s.Access.Refuse(errSingly) // the command would not see what the client's last script has done
		return nil, false
	}
	args = command.CopyOf(args)
	db, mapping := s.session.DB, s.databases()
	get := func(s *Txn) answer {
		w := resp.Writer{Proto: proto}
		s.session.DB = db
		r := s.request(&w, spec, args)
		r.Databases = mapping
		spec.MayWait(r)
		return answer{reply: w.Buf}
	}
	// A standalone node answers anew in each run. RANDOMKEY would lead each run to another key.
	if s.h.Cluster.Sole() && spec.FullName() != "randomkey" {
		return get(s).reply, true
	}
	a, ok := s.answerTo(fmt.Sprintf("%d %d %d %q", db, mapping.Stored(db), proto, args), get)
	return a.reply, ok
}

// answerTo finds the answer to the question with a text, or gets it if the run may wait.
func (s *Txn) answerTo(text string, get func(*Txn) answer) (found answer, ok bool) {
	a := &s.scripting.answers
	if a.kept == nil {
		a.kept, a.times = map[asked]answer{}, map[string]int{}
	}
	q := question{asked{text, a.times[text]}, get}
	a.times[text]++
	switch found, ok = a.kept[q.asked]; {
	case ok:
		return found, true
	case a.bytes > mostAnswered:
		s.Abort(errAsksMuch)
	case len(s.known) == 0 || s.h.Cluster.Sole():
		return s.answer(&q), true
	case a.open == nil:
		a.open = &q
	}
	return answer{}, false
}

// answer asks the other nodes, and keeps what they say.
func (s *Txn) answer(q *question) answer {
	got, a := q.get(s), &s.scripting.answers
	a.kept[q.asked] = got
	a.bytes += answerSize + len(q.text) + cap(got.reply)
	for _, key := range got.keys {
		a.bytes += answerSize + len(key.Name)
	}
	return got
}

// beginAsking begins a run. A rehearsal first answers what is open: it sees only what this store has, so it may take
// another way and never come to that.
func (s *Txn) beginAsking() {
	a := &s.scripting.answers
	if a.open != nil && len(s.known) == 0 {
		s.answer(a.open)
	}
	a.open = nil
	clear(a.times)
}

// AskOnce calls ask, which waits for other nodes. In a transaction that happens in a rehearsal, once for a text.
func AskOnce(r *command.Request, text string, ask func()) {
	if r.Step == nil {
		ask()
		return
	}
	Of(r).answerTo(text, func(*Txn) answer {
		ask()
		return answer{}
	})
}

// looksUpScripts reports whether a command only asks about scripts by their hashes.
func looksUpScripts(s *command.Spec) bool {
	return s.FullName() == "script|exists" || s.FullName() == "script|show"
}
