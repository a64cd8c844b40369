package replication

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/resp/command"
)

// submission is the commands of a group, and their errors in the latest attempt.
type submission struct {
	entries  []*entry
	commands []Command
	origins  []*entry // for each command, unless they are a transaction
	errs     []string
	// atomic means that the commands are a transaction, and checkpointed that it also sets checkpoints.
	atomic, checkpointed bool
	repeatable           bool // the commands may run twice
}

// newSubmission makes units a transaction if they may not simply run again after some of them have failed.
func newSubmission(source string, entries []*entry) *submission {
	s, repeatable := &submission{entries: entries}, true
	for _, e := range entries {
		repeatable = repeatable && e.repeatable
		for db, args := range e.unit.each {
			s.commands, s.origins = append(s.commands, Command{db, args}), append(s.origins, e)
		}
	}
	s.repeatable, s.checkpointed = repeatable, !repeatable && source != "" && len(entries[0].checkpoints) > 0
	if s.checkpointed {
		s.commands = append(s.commands, checkpointCommands(source, entries)...)
	}
	s.atomic = !repeatable && len(s.commands) > 1
	if s.atomic {
		first, last := s.commands[0].Database, s.commands[len(s.commands)-1].Database
		s.commands = slices.Concat([]Command{{first, words("MULTI")}}, s.commands, []Command{{last, words("EXEC")}})
	}
	return s
}

// runRound runs groups on all connections at once. The first error fails the Applier, which ends the others' retries.
func (a *Applier) runRound(groups []*group) (complete bool) {
	var failed atomic.Bool
	var running sync.WaitGroup
	for first, conn := range a.o.Conns[:min(len(a.o.Conns), len(groups))] {
		running.Go(func() {
			var own []*submission
			for i := first; i < len(groups); i += len(a.o.Conns) {
				if value := groups[i].entries[0].value; value == nil || !value.refused {
					own = append(own, newSubmission(a.o.Source, groups[i].entries))
				}
			}
			if err := a.run(conn, own...); err != nil {
				failed.Store(true)
				a.fail(err)
			}
		})
	}
	running.Wait()
	return !failed.Load()
}

// applyRetryPause is the delay before a retry after a transient error.
const applyRetryPause = 200 * time.Millisecond

// run repeats submissions until each has taken effect or is refused.
func (a *Applier) run(conn Conn, left ...*submission) (err error) {
	for len(left) > 0 && err == nil {
		if left, err = a.try(conn, left); err != nil || len(left) == 0 {
			return err
		}
		if i := slices.IndexFunc(left, (*submission).inDoubt); i >= 0 {
			return fmt.Errorf("%w: %s", ErrInDoubt, firstTransient(left[i].errs))
		}
		if err := a.failure(); err != nil {
			return err
		}
		if a.o.Waits != nil {
			a.o.Waits(firstTransient(left[0].errs))
		}
		time.Sleep(applyRetryPause)
		left, err = a.toRetry(conn, left)
	}
	return err
}

// ErrInDoubt means that a unit without a checkpoint may or may not have taken effect, so the stream cannot resume.
var ErrInDoubt = errors.New("it is unknown whether a command has taken effect")

// inDoubt reports whether a failed submission can neither be checked nor repeated.
func (s *submission) inDoubt() bool {
	if len(s.entries[0].checkpoints) == 0 { // it is on whole databases
		return s.atomic || command.EqualFold(s.commands[0].Args[0], "swapdb")
	}
	return !s.repeatable && !s.checkpointed && slices.ContainsFunc(s.errs, isNoQuorum)
}

// try sends submissions, and returns those that have failed with a transient error.
func (a *Applier) try(conn Conn, all []*submission) (left []*submission, err error) {
	var commands []Command
	for _, s := range all {
		commands = append(commands, s.commands...)
	}
	errs, err := conn.Run(commands)
	for i := 0; i < len(all) && err == nil; i++ {
		s := all[i]
		s.errs, errs = errs[:len(s.commands)], errs[len(s.commands):]
		switch aborted := s.atomic && isError(s.errs[len(s.errs)-1]); {
		case firstTransient(s.errs) != "":
			left = append(left, s)
		case aborted && len(s.entries) > 1: // only the units that are to blame may be lost
			for half := range slices.Chunk(s.entries, (len(s.entries)+1)/2) {
				if err == nil {
					err = a.run(conn, newSubmission(a.o.Source, half))
				}
			}
		default:
			a.report(s)
		}
	}
	return left, err
}

// toRetry prepares failed submissions for another attempt, except those whose checkpoints show that they committed.
func (a *Applier) toRetry(conn Conn, failed []*submission) (left []*submission, err error) {
	for _, s := range failed {
		e := s.entries[len(s.entries)-1]
		if s.checkpointed {
			reached, err := readCheckpoint(conn, a.o.Source, e.checkpoints[0])
			if err != nil {
				return nil, err
			}
			if reached >= e.unit.End {
				s.errs[len(s.errs)-1] = "" // that of EXEC only meant that the outcome was unknown
				a.report(s)
				continue
			}
		}
		if u := e.unit; u.Undo != nil {
			s = newSubmission(a.o.Source, s.entries)
			s.commands, s.origins = slices.Insert(s.commands, 0, Command{u.Database, u.Undo}), append(s.origins, e)
		}
		left = append(left, s)
	}
	return left, nil
}

// report reports the commands that were rejected permanently.
func (a *Applier) report(s *submission) {
	for i, errText := range s.errs {
		switch {
		case errText == "", strings.HasPrefix(errText, "EXECABORT") && slices.ContainsFunc(s.errs[:i], isError):
		case s.atomic:
			a.o.Refused(&Unit{Database: s.commands[i].Database, Commands: [][][]byte{s.commands[i].Args}}, errText)
		default:
			e := s.origins[i]
			if e.value != nil && e.unit.Part == 0 {
				e.value.refused = true
			}
			a.o.Refused(e.unit, errText)
		}
	}
}

func isNoQuorum(errText string) bool { return strings.HasPrefix(errText, "NOQUORUM") }

func isError(errText string) bool { return errText != "" }

// transientPrefixes begin the errors that clear by themselves or after an operator acts.
var transientPrefixes = []string{
	"CLUSTERDOWN", "NOQUORUM", "OOM", "LOADING", "BUSY ", "MISCONF", "TRYAGAIN", "MASTERDOWN",
}

// olderNode occurs in the errors of a node that has yet to be upgraded.
const olderNode = "the coordinator does not know"

func firstTransient(errs []string) string {
	for _, errText := range errs {
		if strings.Contains(errText, olderNode) {
			return errText
		}
		cause := strings.TrimPrefix(errText, command.ExecAbortPrefix)
		for _, beginning := range transientPrefixes {
			if strings.HasPrefix(cause, beginning) {
				return errText
			}
		}
	}
	return ""
}
