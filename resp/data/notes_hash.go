package data

import (
	"bytes"
	"strconv"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// hashEventRules returns the rules for the events of hashes, which also name the fields that a command has changed.
func hashEventRules() map[string]func(*command.Notifier) {
	pairs := func(n *command.Notifier) []string { return namesOfPairs(n.Args[2:]) }
	one := func(n *command.Notifier) []string { return []string{string(n.Args[2])} }
	return map[string]func(*command.Notifier){
		"hset": noteFields("hset", pairs), "hmset": noteFields("hset", pairs), "hsetnx": noteFields("hset", one),
		"hincrby": noteFields("hincrby", one), "hincrbyfloat": noteFields("hincrbyfloat", one),
		"hdel":     noteFields("hdel", func(n *command.Notifier) []string { return removedFields(n, n.Args[2:]) }),
		"hgetdel":  noteFields("hdel", func(n *command.Notifier) []string { return removedFields(n, n.Args[4:]) }),
		"hpersist": noteFields("hpersist", func(n *command.Notifier) []string { return persisted(n, n.Args[4:]) }),
		"hexpire":  noteFieldTimes, "hpexpire": noteFieldTimes, "hexpireat": noteFieldTimes,
		"hpexpireat": noteFieldTimes, "hsetex": noteHSetEx, "hgetex": noteHGetEx,
	}
}

// noteFields is noteChange for a hash.
func noteFields(name string, fields func(*command.Notifier) []string) func(*command.Notifier) {
	return func(n *command.Notifier) {
		if n.Changed(0) {
			n.EmitFields(0, name, func() []string { return fields(n) })
			n.Emptied(0)
		}
	}
}

func noteFieldTimes(n *command.Notifier) {
	name, code := "hexpire", int(deadlineSet)
	if bytes.Contains(n.Text(), []byte(":2\r\n")) {
		name, code = "hdel", int(fieldGone)
	}
	noteFields(name, func(n *command.Notifier) []string {
		_, fields, _ := parseFieldExpiry(n.Args)
		replies, want := bytes.Fields(n.Text())[1:], ":"+strconv.Itoa(code)
		return namesWhere(fields, func(i int) bool { return string(replies[i]) == want })
	})(n)
}

func noteHSetEx(n *command.Notifier) {
	if !replied(n, ":1") {
		return
	}
	options, _ := hSetExSyntax.parse(n.Args, n.Access.Now())
	fields := func() []string { return namesOfPairs(options.fields) }
	n.EmitFields(0, "hset", fields)
	switch {
	case options.removes(n.Call):
		n.EmitFields(0, "hdel", fields)
	case options.expires:
		n.EmitFields(0, "hexpire", fields)
	}
	if !n.Exists(0) {
		n.Emit(0, pubsub.GenericEvents, "del")
	}
}

func noteHGetEx(n *command.Notifier) {
	name, among := "hpersist", persisted
	options, _ := hGetExSyntax.parse(n.Args, n.Access.Now())
	switch {
	case options.removes(n.Call):
		name, among = "hdel", removedFields
	case options.expires:
		name, among = "hexpire", existingFields
	}
	noteFields(name, func(n *command.Notifier) []string { return among(n, options.fields) })(n)
}

// existingFields returns those of the fields that the hash had before the command.
func existingFields(n *command.Notifier, fields [][]byte) []string {
	return namesWhere(fields, func(i int) bool { return kind.HasField(n.Keys[0].Before, fields[i]) })
}

// removedFields is existingFields without repeats.
func removedFields(n *command.Notifier, fields [][]byte) []string {
	return existingFields(n, withoutRepeats(fields))
}

// persisted returns those of the fields that had a deadline before the command, without repeats.
func persisted(n *command.Notifier, fields [][]byte) []string {
	before, fields := n.Keys[0].Before, withoutRepeats(fields)
	return namesWhere(fields, func(i int) bool { return kind.FieldDeadline(before, fields[i]) != object.NoDeadline })
}

func withoutRepeats(all [][]byte) (distinct [][]byte) {
	seen := make(map[string]bool, len(all))
	for _, name := range all {
		if !seen[string(name)] {
			seen[string(name)], distinct = true, append(distinct, name)
		}
	}
	return distinct
}

func namesOfPairs(pairs [][]byte) []string {
	return namesWhere(pairs, func(i int) bool { return i%2 == 0 })
}

// namesWhere copies the arguments at the positions that keep accepts.
func namesWhere(args [][]byte, keep func(i int) bool) (names []string) {
	for i, arg := range args {
		if keep(i) {
			names = append(names, string(arg))
		}
	}
	return names
}
