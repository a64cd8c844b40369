package replication

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// overwrites reports whether a command's result is independent of the old values of its keys. Such a command can run
// again if everything after it does too. This does not hold for a change of one element: an HDEL that empties a later
// state of its hash also removes the deadline.
func overwrites(name string, args [][]byte) bool {
	switch name {
	case "setex", "psetex", "mset", "del", "unlink":
		return true
	case "set":
		return len(args) == 3 || (len(args) == 5 && command.EqualFold(args[3], "pxat"))
	default:
		return false
	}
}

// placement says what a unit depends on.
type placement struct {
	// checkpoints are those of all its keys. There are none if one of its commands names no keys.
	checkpoints []Checkpoint
	// keys is how many it names, with repetitions.
	keys int
	// exclusive is set if it may use other keys too.
	exclusive bool
	// repeatable is set if it may run twice.
	repeatable bool
}

func placementOf(t *command.Table, u *Unit) (p placement) {
	for current, args := range u.each {
		spec := t.Find(args)
		positions := spec.KeyPositions(args)
		if len(positions) == 0 {
			return placement{exclusive: true}
		}
		p.keys += len(positions)
		p.exclusive = p.exclusive || spec.IsScript || spec.Name == "sort"
		p.repeatable = u.Sets || u.Part > 0 || (len(u.Commands) == 1 && overwrites(spec.Name, args))
		for _, db := range append(otherDatabases(args), current) {
			for _, at := range positions {
				p.checkpoints = append(p.checkpoints, Checkpoint{object.SlotOf(args[at]), db})
			}
		}
	}
	slices.SortFunc(p.checkpoints, func(a, b Checkpoint) int {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), a.Database-b.Database)
	})
	p.checkpoints = slices.Compact(p.checkpoints)
	return p
}

// selected is the database that a SELECT names; ok is false for any other command.
func selected(args [][]byte) (db int, ok bool) {
	if len(args) != 2 || !command.EqualFold(args[0], "select") {
		return 0, false
	}
	db, err := strconv.Atoi(string(args[1]))
	return db, err == nil
}

// otherDatabases are those that MOVE or COPY writes to.
func otherDatabases(args [][]byte) (list []int) {
	add := func(arg []byte) {
		if db, err := strconv.Atoi(string(arg)); err == nil {
			list = append(list, db)
		}
	}
	switch {
	case len(args) >= 3 && command.EqualFold(args[0], "move"):
		add(args[2])
	case command.EqualFold(args[0], "copy"):
		for i := 3; i+1 < len(args); i++ {
			if command.EqualFold(args[i], "db") {
				add(args[i+1])
			}
		}
	}
	return list
}

// split splits DEL or MSET into one command per slot, so that no checkpoint covers a part that has yet to run. Other
// units stay whole.
func split(u *Unit) (out []*Unit) {
	if len(u.Commands) != 1 || len(u.Commands[0]) < 3 {
		return []*Unit{u}
	}
	args, width := u.Commands[0], 0
	switch {
	case bytes.EqualFold(args[0], []byte("del")), bytes.EqualFold(args[0], []byte("unlink")):
		width = 1
	case bytes.EqualFold(args[0], []byte("mset")) && len(args) > 3 && len(args)%2 == 1:
		width = 2
	default:
		return []*Unit{u}
	}
	parts := map[object.Slot]*Unit{}
	for i := 1; i < len(args); i += width {
		slot := object.SlotOf(args[i])
		if parts[slot] == nil {
			part := *u
			part.Commands = [][][]byte{{args[0]}}
			parts[slot], out = &part, append(out, &part)
		}
		parts[slot].Commands[0] = append(parts[slot].Commands[0], args[i:i+width]...)
	}
	return out
}
