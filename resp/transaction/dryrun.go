package transaction

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/script"
)

// maxDryWrites limits the writes of a dry run, since each command repeats all earlier ones.
const maxDryWrites = 1000

var (
	// ErrDryRunFull means that the command ran, but that there are too many commands to commit.
	ErrDryRunFull = errors.New("the script has run too many commands for the debugger")

	errDryWrites     = errors.New("a script may write 1000 times under the debugger")
	errRehearsed     = errors.New("the command was only rehearsed")
	errDebugOutdated = errors.New("nothing was changed: a command of the script has another reply by now")
)

// DryRun runs the commands of a script under the debugger, without effect and without holding locks between them. Each
// command is a separate transaction that repeats the earlier writes and is then rolled back.
type DryRun struct {
	keeps   bool // record all commands, for Commit
	granted bool // the script's flags exempt it from maxmemory
	db      uint8
	all     recording
	writes  []recorded
	held    int // size of all and writes, in bytes
}

// NewDryRun begins the dry run of a script that AdmitScript has admitted. commits says that Commit may follow.
func NewDryRun(r *command.Request, flags script.Flags, commits bool) *DryRun {
	return &DryRun{keeps: commits, granted: grants(flags), db: r.Session.DB}
}

// Call dry-runs the command args by calling run with a copy of the script's request that is part of a transaction.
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
		db, one.afterCommit = s.session.DB, s.afterCommit
		s.Access.Refuse(errRehearsed)
	})
	writes := slices.DeleteFunc(slices.Clone(one.commands), func(c recorded) bool { return c.spec.ChangesNothing() })
	switch {
	case !errors.Is(err, errRehearsed):
		return err
	case len(d.writes)+len(writes) > maxDryWrites:
		return errDryWrites
	}
	if d.keeps || len(writes) > 0 {
		d.held += sizeOfCopy(args)
	}
	d.db, d.writes = db, append(d.writes, writes...)
	switch {
	case !d.keeps:
	case len(d.all.commands)+len(d.all.afterCommit) > maxRecorded:
		return ErrDryRunFull
	default:
		d.all.commands, d.all.afterCommit = append(d.all.commands, one.commands...),
			append(d.all.afterCommit, one.afterCommit...)
	}
	return nil
}

// Held estimates the bytes retained for repeating commands.
func (d *DryRun) Held() int { return d.held }

// Commit replays the commands, and commits them if every reply matches the dry run.
func (d *DryRun) Commit(r *command.Request) error {
	r.Handler.NoteWrite()
	return Atomically(r, nil, false, func(s *Txn) {
		s.afterCommit = d.all.afterCommit
		same := d.all.replay(s)
		if !same {
			s.Access.Refuse(errDebugOutdated)
		}
	})
}
