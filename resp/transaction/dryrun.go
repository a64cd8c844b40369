package transaction

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/script"
)

// mostDryWrites bounds the writes of a dry run: each command repeats those before it.
const mostDryWrites = 1000

var (
	// ErrDryRunFull says that a command was run, but that there are too many to commit.
	ErrDryRunFull = errors.New("the script has run too many commands for the debugger")

	errDryWrites     = errors.New("a script may write 1000 times under the debugger")
	errRehearsed     = errors.New("the command was only rehearsed")
	errDebugOutdated = errors.New("nothing was changed: a command of the script has another reply by now")
)

// DryRun runs the commands of a script under the debugger, without effect and without locks between them. Each is a
// transaction of its own, which repeats the writes so far and is dropped.
type DryRun struct {
	keeps   bool // all commands, for Commit
	granted bool // the script's flags have passed maxmemory
	db      uint8
	all     recording
	writes  []recorded
	held    int // bytes of both
}

// NewDryRun begins the dry run of a script that AdmitScript has admitted. commits says that Commit may follow.
func NewDryRun(r *command.Request, flags script.Flags, commits bool) *DryRun {
	return &DryRun{keeps: commits, granted: grants(flags), db: r.Session.DB}
}

// Call has run execute the command args. It is given the script's request as part of a transaction.
func (d *DryRun) Call(client *command.Request, args [][]byte, run func(*command.Request)) error {
	var one recording
	var db uint8
	err := Atomically(client, nil, false, func(s *Txn) {
		for _, w := range d.writes {
			s.session.DB, s.admission = w.db, w.admission
			s.Do(&resp.Writer{Proto: w.proto}, w.spec, w.args)
		}
		one, s.session.DB = recording{}, d.db
		s.admission.Granted = s.admission.Granted || d.granted
		s.record = &one
		run(s.request(client.Reply, client.Spec(), client.Args))
		db, one.after = s.session.DB, s.after
		s.Access.Refuse(errRehearsed)
	})
	writes := slices.DeleteFunc(slices.Clone(one.commands), func(c recorded) bool { return c.spec.ChangesNothing() })
	switch {
	case !errors.Is(err, errRehearsed):
		return err
	case len(d.writes)+len(writes) > mostDryWrites:
		return errDryWrites
	}
	if d.keeps || len(writes) > 0 {
		d.held += sizeOfCopy(args)
	}
	d.db, d.writes = db, append(d.writes, writes...)
	switch {
	case !d.keeps:
	case len(d.all.commands)+len(d.all.after) > maxRecorded:
		return ErrDryRunFull
	default:
		d.all.commands, d.all.after = append(d.all.commands, one.commands...), append(d.all.after, one.after...)
	}
	return nil
}

// Held is about how many bytes the commands take that are kept to be repeated.
func (d *DryRun) Held() int { return d.held }

// Commit has the commands take effect, if each has the reply that it had.
func (d *DryRun) Commit(r *command.Request) error {
	r.Handler.NoteWrite()
	return Atomically(r, nil, false, func(s *Txn) {
		s.after = d.all.after
		same := d.all.again(s)
		if !same {
			s.Access.Refuse(errDebugOutdated)
		}
	})
}
