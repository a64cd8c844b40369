package replication

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/resp/command"
)

// lane applies the units of some slots, batch by batch.
type lane struct {
	a       *Applier
	conn    Conn
	waiting []*entry // guarded by the Applier's mu, as is busy
	busy    bool
	refused string // the key of a large value whose first part was rejected; its other parts are skipped
}

// take waits for the next batch, and returns nil when stopped. A part of a large value is a batch by itself.
func (l *lane) take() (batch []*entry) {
	a := l.a
	a.mu.Lock()
	defer a.mu.Unlock()
	for len(l.waiting) == 0 && !a.closed && a.err == nil {
		a.changed.Wait()
	}
	if a.closed || a.err != nil {
		return nil
	}
	n, size := 0, 0
	for n < len(l.waiting) && n < batchUnits && (n == 0 || size+l.waiting[n].bytes <= applyBatchBytes) {
		if u := l.waiting[n].unit; u.More || u.Part > 0 {
			n = max(n, 1)
			break
		}
		size += l.waiting[n].bytes
		n++
	}
	batch = append(batch, l.waiting[:n]...)
	clear(l.waiting[:n])
	l.waiting = l.waiting[n:]
	l.busy = true
	return batch
}

func (l *lane) work() {
	for batch := l.take(); batch != nil; batch = l.take() {
		err := l.run(batch)
		l.a.mu.Lock()
		l.busy = false
		if err == nil {
			l.a.finish(batch)
		}
		l.a.changed.Broadcast()
		l.a.mu.Unlock()
		if err != nil {
			l.a.fail(err)
			return
		}
	}
}

// group holds a batch's units for one slot in one database, in order.
type group struct {
	checkpoint   Checkpoint
	units        []*Unit
	checkpointed bool
	from         int // index of its first command in an attempt
	// sent and errs are the commands and errors of the last attempt, if it must be retried.
	sent []Command
	errs []string
}

func (l *lane) run(batch []*entry) error {
	if u := batch[0].unit; u.Part > 0 && l.refused == string(u.Commands[0][1]) {
		return nil
	}
	l.refused = ""
	index := map[Checkpoint]*group{}
	var groups []*group
	for _, e := range batch {
		at := Checkpoint{e.placement.slot, e.unit.Database}
		g := index[at]
		if g == nil {
			g = &group{checkpoint: at}
			index[at] = g
			groups = append(groups, g)
		}
		g.units = append(g.units, e.unit)
		g.checkpointed = g.checkpointed || (l.a.o.Source != "" && !e.placement.repeatable)
	}
	for len(groups) > 0 {
		errText, left, err := l.try(groups)
		if err != nil {
			return err
		}
		groups = left
		if len(groups) > 0 {
			if l.a.stopped() {
				return errClosed
			}
			l.a.waits(errText)
			if groups, err = l.uncommitted(groups); err != nil {
				return err
			}
		}
	}
	return nil
}

// try runs groups, and returns those that failed with a transient error.
func (l *lane) try(groups []*group) (errText string, left []*group, err error) {
	var commands []Command
	for _, g := range groups {
		g.from = len(commands)
		commands = append(commands, l.commands(g)...)
	}
	errs, err := l.conn.Run(commands)
	if err != nil {
		return "", nil, err
	}
	for i, g := range groups {
		end := len(commands)
		if i+1 < len(groups) {
			end = groups[i+1].from
		}
		of := errs[g.from:end]
		if transient := firstTransient(of); transient != "" {
			errText, g.sent, g.errs = transient, commands[g.from:end], of
			left = append(left, g)
			continue
		}
		l.report(g, commands[g.from:end], of)
	}
	return errText, left, nil
}

func word(s string) [][]byte { return [][]byte{[]byte(s)} }

// commands returns the commands of a group. A checkpointed group is a transaction that ends with its checkpoint.
func (l *lane) commands(g *group) (out []Command) {
	db := g.checkpoint.Database
	if g.checkpointed {
		out = append(out, Command{db, word("MULTI")})
		for _, u := range g.units {
			for _, args := range u.Commands {
				out = append(out, Command{db, args})
			}
		}
		last := g.units[len(g.units)-1]
		out = append(out, Command{
			db, [][]byte{
				[]byte("KINDRED.MARK"), []byte(command.CheckpointKey(g.checkpoint.Slot, db)),
				checkpointValue(l.a.o.Source, last.End),
			},
		})
		return append(out, Command{db, word("EXEC")})
	}
	for _, u := range g.units {
		if u.Undo != nil && g.sent != nil {
			out = append(out, Command{db, u.Undo})
		}
		if len(u.Commands) > 1 && u.Part == 0 {
			out = append(out, Command{db, word("MULTI")})
		}
		for _, args := range u.Commands {
			out = append(out, Command{db, args})
		}
		if len(u.Commands) > 1 && u.Part == 0 {
			out = append(out, Command{db, word("EXEC")})
		}
	}
	return out
}

// report reports the commands that were rejected permanently.
func (l *lane) report(g *group, commands []Command, errs []string) {
	for i, errText := range errs {
		if errText == "" || (strings.HasPrefix(errText, "EXECABORT") && slices.ContainsFunc(errs[:i], isError)) {
			continue
		}
		u := &Unit{Database: commands[i].Database, Commands: [][][]byte{commands[i].Args}}
		if !g.checkpointed && len(g.units) == 1 {
			u = g.units[0]
		}
		if u.More && u.Part == 0 {
			l.refused = string(u.Commands[0][1])
		}
		l.a.o.Refused(u, errText)
	}
}

func isError(errText string) bool { return errText != "" }

// reportCommitted reports the failed commands of a transaction whose checkpoint was written. The error of EXEC itself
// only meant that the outcome was unknown.
func (l *lane) reportCommitted(commands []Command, errs []string) {
	l.report(&group{checkpointed: true}, commands, errs[:len(errs)-1])
}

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
		for _, beginning := range transientPrefixes {
			if strings.HasPrefix(errText, beginning) {
				return errText
			}
		}
	}
	return ""
}

// uncommitted drops the in-doubt groups whose checkpoints show that they took effect.
func (l *lane) uncommitted(groups []*group) (left []*group, err error) {
	for _, g := range groups {
		if g.checkpointed {
			reached, err := readCheckpoint(l.conn, l.a.o.Source, g.checkpoint)
			if err != nil {
				return nil, err
			}
			if reached >= g.units[len(g.units)-1].End {
				l.reportCommitted(g.sent, g.errs)
				continue
			}
		}
		left = append(left, g)
	}
	return left, nil
}

// runExclusive runs a unit on several slots or on no key.
func (l *lane) runExclusive(u *Unit, checkpoints []Checkpoint) error {
	if l.a.o.Source == "" {
		checkpoints = nil
	}
	commands := l.exclusiveCommands(u, checkpoints)
	for {
		errs, err := l.conn.Run(commands)
		if err != nil {
			return err
		}
		errText := firstTransient(errs)
		switch {
		case errText == "":
			l.report(&group{checkpointed: true}, commands, errs)
			return nil
		case l.a.stopped():
			return errClosed
		case len(checkpoints) == 0 && (len(u.Commands) > 1 || command.EqualFold(u.Commands[0][0], "swapdb")):
			return fmt.Errorf("%w: %s", ErrInDoubt, errText)
		}
		l.a.waits(errText)
		if len(checkpoints) == 0 {
			continue
		}
		reached, err := readCheckpoint(l.conn, l.a.o.Source, checkpoints[0])
		if err != nil {
			return err
		}
		if reached >= u.End {
			l.reportCommitted(commands, errs)
			return nil
		}
	}
}

// exclusiveCommands returns a unit's commands in one transaction with its checkpoints.
func (l *lane) exclusiveCommands(u *Unit, checkpoints []Checkpoint) (commands []Command) {
	current := u.Database
	for _, args := range u.Commands {
		if db, ok := selected(args); ok {
			current = db
		} else {
			commands = append(commands, Command{current, args})
		}
	}
	for _, m := range checkpoints {
		set := [][]byte{
			[]byte("SET"), []byte(command.CheckpointKey(m.Slot, m.Database)), checkpointValue(l.a.o.Source, u.End),
		}
		commands = append(commands, Command{command.CheckpointDatabase, set})
	}
	if len(commands) < 2 {
		return commands
	}
	first, last := commands[0].Database, commands[len(commands)-1].Database
	return slices.Concat([]Command{{first, word("MULTI")}}, commands, []Command{{last, word("EXEC")}})
}

// checkpointValue encodes a checkpoint: the stream's name and its offset.
func checkpointValue(source string, end int64) []byte {
	return strconv.AppendInt([]byte(source+" "), end, 10)
}

// ParseCheckpoint decodes a checkpointValue. It returns 0 for a checkpoint of another stream.
func ParseCheckpoint(source string, text []byte) int64 {
	digits, ok := bytes.CutPrefix(text, []byte(source+" "))
	if !ok {
		return 0
	}
	end, err := strconv.ParseInt(string(digits), 10, 64)
	if err != nil {
		return 0
	}
	return end
}

// CheckpointReader is a Conn that can read checkpoints.
type CheckpointReader interface {
	Conn
	ReadMark(name string) ([]byte, error)
}

func readCheckpoint(c Conn, source string, m Checkpoint) (int64, error) {
	text, err := c.(CheckpointReader).ReadMark(command.CheckpointKey(m.Slot, m.Database))
	return ParseCheckpoint(source, text), err
}
