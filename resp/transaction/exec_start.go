package transaction

import (
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Exec runs an EXEC as one transaction, without a dedicated goroutine. It can be reused once the EXEC has completed.
type Exec struct {
	e       execution
	txn     execTxn
	pending [usuallyQueued]queued
	keys    [usuallyQueued]object.Key
	fn      func(*Txn)  // txn.run, bound once
	ran     func(error) // resume, bound once
	done    func()
}

// NewExec returns an Exec that calls done when an EXEC completes after Start has returned false.
func NewExec(done func()) *Exec {
	x := &Exec{done: done}
	x.fn, x.ran = x.txn.run, x.resume
	return x
}

// MayStartExec reports whether an Exec can run the session's transaction. Otherwise EXEC's MayWait must.
func MayStartExec(h *command.Handler, s *frontend.Session) bool {
	if len(s.Transaction.Commands) > maxQuick {
		return false
	}
	for _, args := range s.Transaction.Commands {
		if !joinsTxn(h.Table().Find(args)) {
			return false
		}
	}
	return mayExec(h, s)
}

// Start runs the session's transaction and replies. It returns true if it has completed; otherwise done is called
// later.
func (x *Exec) Start(r *command.Request) bool {
	e := &x.e
	e.r, e.watched, e.pending, e.admission.Granted = r, r.Session.Watched, x.pending[:0], true
	e.firstDB = r.Session.DB
	for _, args := range r.Session.Transaction.Commands {
		e.pending = append(e.pending, queued{spec: r.Handler.Table().Find(args), args: args})
	}
	command.EndMulti(r.Session)
	x.txn.keys = x.keys[:0]
	x.txn.begin(e)
	completed, err := beginTransaction(r, x.txn.keys, x.txn.readOnly, x.fn, x.ran)
	if !completed {
		return false
	}
	return x.end(err)
}

// resume continues after a transaction that completed asynchronously.
func (x *Exec) resume(err error) {
	if x.end(err) {
		x.done()
	}
}

// end replies. If a script has work left, it starts a goroutine that finishes it and calls done, and reports false.
func (x *Exec) end(err error) bool {
	if x.txn.waits(err) {
		go func() {
			x.reply(err)
			x.done()
		}()
		return false
	}
	x.reply(err)
	return true
}

func (x *Exec) reply(err error) {
	x.txn.finish(err)
	x.e.reply()
	clear(x.pending[:min(len(x.pending), len(x.txn.pending))])
	clear(x.keys[:min(len(x.keys), len(x.txn.keys))])
	out := x.e.out.Buf
	x.e, x.txn = execution{}, execTxn{names: x.txn.names}
	if cap(out) <= keepReply {
		x.e.out.Buf = out[:0]
	}
}
