package replication

import (
	"bytes"
	"fmt"
	"slices"
)

// supported is a unit without the commands that the node cannot run, which are reported as refused. Left in, one of
// them would abort its whole transaction, or run in the wrong database.
func (a *Applier) supported(u *Unit) *Unit {
	var dropped []int
	current, others := u.Database, 0
	for i, args := range u.Commands {
		if db, ok := selected(args); ok {
			current = db
			continue
		}
		fault := a.unsupported(current, args)
		if fault == "" {
			others++
			continue
		}
		dropped = append(dropped, i)
		a.o.Refused(&Unit{Database: current, Commands: [][][]byte{args}}, fault)
	}
	if len(dropped) == 0 {
		return u
	}
	rest := *u
	rest.Commands = nil
	for i, args := range u.Commands {
		if _, found := slices.BinarySearch(dropped, i); !found && others > 0 {
			rest.Commands = append(rest.Commands, args)
		}
	}
	return &rest
}

// unsupported is why a command cannot run in a database; empty when it can.
func (a *Applier) unsupported(db int, args [][]byte) string {
	switch {
	case a.o.Table.Find(args) == nil:
		return "ERR unknown command"
	case a.o.Databases > 0 && db >= a.o.Databases:
		return fmt.Sprintf("ERR there is no database %d: the directive databases says how many there are", db)
	default:
		return ""
	}
}

// Reason words a refusal with the command and its first argument, which mostly is the key.
func Reason(u *Unit, fault string) string {
	args := u.Commands[0]
	name := bytes.ToUpper(args[0][:min(len(args[0]), longestShown)])
	if len(args) == 1 {
		return fmt.Sprintf("%s: %s", name, fault)
	}
	return fmt.Sprintf("%s %q: %s", name, args[1][:min(len(args[1]), longestShown)], fault)
}

const longestShown = 100
