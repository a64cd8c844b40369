package command

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/kindredkv/kindred/engine/glob"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
)

// Some commands that scripts call ask other nodes: KEYS, SCAN, DBSIZE, PUBSUB and the like. A step that has keys must not wait for that. It holds
// appliers, and may run on the very goroutine that has to read the answers. So such a run is dropped, and the body is rehearsed: it runs without keys, on a
// goroutine of its own, and without effect. The answers that it gets are kept for the runs that follow.

// asksOthers reports whether a command may wait for other nodes, also within a step.
func (s *Spec) asksOthers() bool { return s.MayWait != nil && !s.onKeys() }

// answers are what the scripts of a step have been answered by other nodes.
type answers struct {
	kept  map[asked][]byte
	bytes int            // about what they take
	times map[string]int // how often the present run has asked each
	open  *question      // that has ended the last run
}

const (
	// mostAnswered bounds the bytes of answers that are kept: a script may ask in an endless loop. answerSize is what each takes besides its texts.
	mostAnswered = 256 << 20
	answerSize   = 128
)

var errAsksMuch = errors.New("the script has asked other nodes for more than 256 MB")

// asked names a question. A script may want to know the same again, as from RANDOMKEY.
type asked struct {
	text   string
	before int
}

// question is a call of such a command.
type question struct {
	asked
	spec      *Spec
	args      [][]byte
	db, proto uint8
}

// ask runs such a command for a script. It reports false when the run has to end instead.
func (s *Step) ask(w *resp.Writer, spec *Spec, args [][]byte) bool {
	switch {
	case s.behind:
		s.Access.Refuse(errSingly) // the command would not see what the client's last script has done
		return false
	case s.h.Cluster.Sole():
		s.Do(w, spec, args)
	default:
		reply, ok := s.answerTo(question{spec: spec, args: copyOf(args), db: s.session.DB, proto: w.Proto})
		if !ok {
			return false
		}
		w.Raw(reply)
	}
	s.amend(w, spec, args)
	return true
}

// answerTo finds an answer, or gets it if the run may wait.
func (s *Step) answerTo(q question) (reply []byte, ok bool) {
	a := &s.scripting.answers
	if a.kept == nil {
		a.kept, a.times = map[asked][]byte{}, map[string]int{}
	}
	q.text = fmt.Sprintf("%d %d %q", q.db, q.proto, q.args)
	q.before = a.times[q.text]
	a.times[q.text]++
	switch reply, ok = a.kept[q.asked]; {
	case ok:
		return reply, true
	case a.bytes > mostAnswered:
		s.end(errAsksMuch)
	case len(s.known) == 0:
		return s.answer(&q), true
	case a.open == nil:
		a.open = &q
	}
	return nil, false
}

// answer asks the other nodes, and keeps what they say.
func (s *Step) answer(q *question) []byte {
	w := resp.Writer{Proto: q.proto}
	s.session.DB = q.db
	s.Do(&w, q.spec, q.args)
	s.scripting.answers.kept[q.asked] = w.Buf
	s.scripting.answers.bytes += answerSize + len(q.text) + cap(w.Buf)
	return w.Buf
}

// beginAsking begins a run. A rehearsal first answers what is open: it sees only what this store has, so it may take another way and never come to that.
func (s *Step) beginAsking() {
	a := &s.scripting.answers
	if a.open != nil && len(s.known) == 0 {
		s.answer(a.open)
	}
	a.open = nil
	clear(a.times)
}

// amend has the reply of KEYS or SCAN, which is all that w has, agree with what the step has done so far. Keys that it has removed go. KEYS gets those that
// it has made, and has all in order, for a script to do the same in each run.
func (s *Step) amend(w *resp.Writer, spec *Spec, args [][]byte) {
	all := spec.fullName == "keys"
	if !all && spec.fullName != "scan" || w.Buf[0] != '*' {
		return
	}
	list := w.Buf
	if !all {
		_, list, _ = Header(list)
		_, list, _ = BulkOf(list) // the cursor
	}
	db, names := s.StoredDB(), map[string]bool{}
	n, rest, _ := Header(list)
	for range n {
		var name []byte
		name, rest, _ = BulkOf(rest)
		if key := (object.Key{DB: db, Name: string(name)}); !s.Access.Changed(key) || s.Access.Object(key) != nil {
			names[key.Name] = true
		}
	}
	if all {
		for _, key := range slices.Concat(s.known, s.missed) {
			if key.DB == db && s.Access.Changed(key) && glob.Match(string(args[1]), key.Name) && s.Access.Object(key) != nil {
				names[key.Name] = true
			}
		}
	}
	w.Buf = w.Buf[:len(w.Buf)-len(list)]
	w.Array(len(names))
	for _, name := range slices.Sorted(maps.Keys(names)) {
		w.BulkString(name)
	}
}
