package replication

import (
	"bytes"
	"fmt"
	"slices"
)

// supported returns a unit without the commands that the node cannot run, and reports those as refused. They would
// abort their whole transaction, or run in the wrong database.
func (a *Applier) supported(u *Unit) *Unit {
	var dropped []int
	current, others := u.Database, 0
	for i, args := range u.Commands {
		if db, ok := selected(args); ok {
			current = db
			continue
		}
		errText := a.unsupported(current, args)
		if errText == "" {
			others++
			continue
		}
		dropped = append(dropped, i)
		a.o.Refused(&Unit{Database: current, Commands: [][][]byte{args}}, errText)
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

// unsupported returns why a command cannot run in a database, or "".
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

// Reason formats a rejection with the command and its first argument, which is usually the key.
func Reason(u *Unit, errText string) string {
	args := u.Commands[0]
	name := bytes.ToUpper(args[0][:min(len(args[0]), maxShown)])
	if len(args) == 1 {
		return fmt.Sprintf("%s: %s", name, errText)
	}
	return fmt.Sprintf("%s %q: %s", name, args[1][:min(len(args[1]), maxShown)], errText)
}

const maxShown = 100
