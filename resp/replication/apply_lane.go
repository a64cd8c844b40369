package replication

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/resp/command"
)

// lane carries out the units of some slots, one batch after the other.
type lane struct {
	a       *Applier
	conn    Conn
	waiting []*entry // guarded by the Applier's mu, as is busy
	busy    bool
	refused string // the large value whose first part was refused: the others are left out
}

// take takes the next batch, and waits for it. It returns nil at the end. A part of a large value comes alone.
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
		if l.busy = false; err == nil {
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

// group is what a batch has for one slot in one database, in order.
type group struct {
	mark   Mark
	units  []*Unit
	marked bool
	from   int // of the commands of a run
	// sent and faults are those of the last attempt, while it is to be repeated.
	sent   []Command
	faults []string
}

func (l *lane) run(batch []*entry) error {
	if u := batch[0].unit; u.Part > 0 && l.refused == string(u.Commands[0][1]) {
		return nil
	}
	l.refused = ""
	index := map[Mark]*group{}
	var groups []*group
	for _, e := range batch {
		at := Mark{e.place.slot, e.unit.Database}
		g := index[at]
		if g == nil {
			g = &group{mark: at}
			index[at] = g
			groups = append(groups, g)
		}
		g.units = append(g.units, e.unit)
		g.marked = g.marked || l.a.o.Source != "" && !e.place.again
	}
	for len(groups) > 0 {
		fault, left, err := l.try(groups)
		if err != nil {
			return err
		}
		if groups = left; len(groups) > 0 {
			if l.a.stopped() {
				return errClosed
			}
			l.a.waits(fault)
			if groups, err = l.unmarked(groups); err != nil {
				return err
			}
		}
	}
	return nil
}

// try runs groups, and returns those that the node refuses for now.
func (l *lane) try(groups []*group) (fault string, left []*group, err error) {
	var commands []Command
	for _, g := range groups {
		g.from = len(commands)
		commands = append(commands, l.commands(g)...)
	}
	faults, err := l.conn.Run(commands)
	if err != nil {
		return "", nil, err
	}
	for i, g := range groups {
		end := len(commands)
		if i+1 < len(groups) {
			end = groups[i+1].from
		}
		of := faults[g.from:end]
		if passing := firstPassing(of); passing != "" {
			fault, g.sent, g.faults = passing, commands[g.from:end], of
			left = append(left, g)
			continue
		}
		l.tell(g, commands[g.from:end], of)
	}
	return fault, left, nil
}

func word(s string) [][]byte { return [][]byte{[]byte(s)} }

// commands are what a group comes to. A marked group is a transaction, with its mark at the end.
func (l *lane) commands(g *group) (out []Command) {
	db := g.mark.Database
	if g.marked {
		out = append(out, Command{db, word("MULTI")})
		for _, u := range g.units {
			for _, args := range u.Commands {
				out = append(out, Command{db, args})
			}
		}
		last := g.units[len(g.units)-1]
		out = append(out, Command{db, [][]byte{[]byte("KINDRED.MARK"), []byte(command.MarkName(g.mark.Slot, db)), markText(l.a.o.Source, last.End)}})
		return append(out, Command{db, word("EXEC")})
	}
	for _, u := range g.units {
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

// tell tells of what was refused for good.
func (l *lane) tell(g *group, commands []Command, faults []string) {
	for i, fault := range faults {
		if fault == "" || strings.HasPrefix(fault, "EXECABORT") && slices.ContainsFunc(faults[:i], isFault) {
			continue
		}
		u := &Unit{Database: commands[i].Database, Commands: [][][]byte{commands[i].Args}}
		if !g.marked && len(g.units) == 1 {
			u = g.units[0]
		}
		if u.More && u.Part == 0 {
			l.refused = string(u.Commands[0][1])
		}
		l.a.o.Refused(u, fault)
	}
}

func isFault(fault string) bool { return fault != "" }

// tellCommitted tells of the commands that have failed within a transaction whose mark was written. The error of EXEC
// itself only said that the outcome was not known.
func (l *lane) tellCommitted(commands []Command, faults []string) {
	l.tell(&group{marked: true}, commands, faults[:len(faults)-1])
}

// passing are the beginnings of errors that end by themselves, or when somebody does something about them.
var passing = []string{"CLUSTERDOWN", "NOQUORUM", "OOM", "LOADING", "BUSY ", "MISCONF", "TRYAGAIN", "MASTERDOWN"}

// olderNode is in the words of a node that has yet to be upgraded.
const olderNode = "the coordinator does not know"

func firstPassing(faults []string) string {
	for _, fault := range faults {
		if strings.Contains(fault, olderNode) {
			return fault
		}
		for _, beginning := range passing {
			if strings.HasPrefix(fault, beginning) {
				return fault
			}
		}
	}
	return ""
}

// unmarked leaves out the groups that have taken effect although the node was not sure of it.
func (l *lane) unmarked(groups []*group) (left []*group, err error) {
	for _, g := range groups {
		if g.marked {
			reached, err := readMark(l.conn, l.a.o.Source, g.mark)
			if err != nil {
				return nil, err
			}
			if reached >= g.units[len(g.units)-1].End {
				l.tellCommitted(g.sent, g.faults)
				continue
			}
		}
		left = append(left, g)
	}
	return left, nil
}

// runAlone runs a unit on keys of several slots, or of none.
func (l *lane) runAlone(u *Unit, marks []Mark) error {
	if l.a.o.Source == "" {
		marks = nil
	}
	commands := l.aloneCommands(u, marks)
	for {
		faults, err := l.conn.Run(commands)
		if err != nil {
			return err
		}
		fault := firstPassing(faults)
		switch {
		case fault == "":
			l.tell(&group{marked: true}, commands, faults)
			return nil
		case l.a.stopped():
			return errClosed
		case len(marks) == 0 && (len(u.Commands) > 1 || command.EqualFold(u.Commands[0][0], "swapdb")):
			return fmt.Errorf("%w: %s", ErrInDoubt, fault)
		}
		l.a.waits(fault)
		if len(marks) == 0 {
			continue
		}
		reached, err := readMark(l.conn, l.a.o.Source, marks[0])
		if err != nil {
			return err
		}
		if reached >= u.End {
			l.tellCommitted(commands, faults)
			return nil
		}
	}
}

// aloneCommands are those of a unit, in one transaction with its marks.
func (l *lane) aloneCommands(u *Unit, marks []Mark) (commands []Command) {
	current := u.Database
	for _, args := range u.Commands {
		if db, ok := selected(args); ok {
			current = db
		} else {
			commands = append(commands, Command{current, args})
		}
	}
	for _, m := range marks {
		set := [][]byte{[]byte("SET"), []byte(command.MarkName(m.Slot, m.Database)), markText(l.a.o.Source, u.End)}
		commands = append(commands, Command{command.MarksDatabase, set})
	}
	if len(commands) < 2 {
		return commands
	}
	first, last := commands[0].Database, commands[len(commands)-1].Database
	return slices.Concat([]Command{{first, word("MULTI")}}, commands, []Command{{last, word("EXEC")}})
}

// markText is what a mark says: of which stream it is, and how far that had come.
func markText(source string, end int64) []byte {
	return strconv.AppendInt([]byte(source+" "), end, 10)
}

// ReadMark reads what markText wrote, 0 for a mark of another stream.
func ReadMark(source string, text []byte) int64 {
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

// MarkReader is a Conn that can read marks.
type MarkReader interface {
	Conn
	ReadMark(name string) ([]byte, error)
}

func readMark(c Conn, source string, m Mark) (int64, error) {
	text, err := c.(MarkReader).ReadMark(command.MarkName(m.Slot, m.Database))
	return ReadMark(source, text), err
}
