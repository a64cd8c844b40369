package redis

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// newRenamed is a node whose clients know some commands by other names.
func newRenamed(t *testing.T, renames ...command.Rename) *node {
	t.Helper()
	return newKeyspace(t, func(o *command.Options) { o.Renames = renames })
}

// TestRenamedCommands has the replies of redis-server 7.0 with the same renames, on both client ports.
func TestRenamedCommands(t *testing.T) {
	n := newRenamed(t, command.Rename{From: "CONFIG", To: "cfg"}, command.Rename{From: "FLUSHALL", To: ""},
		command.Rename{From: "set", To: "SETT"}, command.Rename{From: "cfg", To: strings.Repeat("c", 40)},
		command.Rename{From: "GEOSEARCHSTORE", To: "gss"}, command.Rename{From: "xread", To: "xr"})
	for _, persona := range []frontend.Persona{frontend.Single, frontend.Cluster} {
		s := n.session()
		s.Persona = persona
		n.expect(t, s,
			"set k v", "ERR unknown command 'set', with args beginning with: 'k' 'v' ",
			"flushall", "ERR unknown command 'flushall', with args beginning with: ",
			"config resetstat", "ERR unknown command 'config', with args beginning with: 'resetstat' ",
			"cfg resetstat", "ERR unknown command 'cfg', with args beginning with: 'resetstat' ",
			strings.Repeat("C", 40)+" resetstat", "OK",
			strings.Repeat("c", 40)+" nosuch", "ERR unknown subcommand 'nosuch'. Try "+strings.Repeat("C", 40)+" HELP.",
			"sett k", "ERR wrong number of arguments for 'set' command",
			"Sett k v", "OK", "get k", "v",
			"quorum w 1 -- sett k w", "OK", "get k", "w",
			"quorum w 1 -- set k x", "ERR unknown command 'set', with args beginning with: 'k' 'x' ",
			"geoadd from 13 38 a", "1", "gss to from fromlonlat 13 38 byradius 1 km", "1", "del from", "1",
			"xadd x 1-1 f v", "1-1", "xr streams x 0", "[[x [[1-1 [f v]]]]]", "del x", "1",
		)
	}
}

// A pipeline continues after a disabled command, and other nodes receive commands under their original names.
func TestRenamedInPipeline(t *testing.T) {
	n := newRenamed(t, command.Rename{From: "SET", To: "put"}, command.Rename{From: "FLUSHALL", To: ""})
	got := n.replies(t, n.session(),
		batchOf("PUT k 1", "get k", "flushall", "set k 2", "incr k", "quorum w 1 -- put k 5", "get k"))
	want := "[OK 1 ERR unknown command 'flushall', with args beginning with:  ERR unknown command 'set', with args " +
		"beginning with: 'k' '2'  2 OK 5]"
	if text := fmt.Sprint(got); text != want {
		t.Errorf("the replies are %s, want %s", text, want)
	}
	for _, sent := range slices.Concat(n.cluster.batches...) {
		if strings.Contains(sent, "put") || strings.Contains(sent, "PUT") {
			t.Errorf("a node is sent %q", sent)
		}
	}
}

// QUORUM in a transaction does not give access to a disabled command.
func TestRenamedAfterQuorumInTransaction(t *testing.T) {
	n := newRenamed(t, command.Rename{From: "SET", To: "put"}, command.Rename{From: "DEL", To: ""})
	s := n.session()
	n.run(s, "multi", "quorum w 1 -- put k 1", "quorum w 1 -- del k", "get k")
	got, want := fmt.Sprint(n.reply(t, s, batchOf("exec"))),
		"[OK ERR unknown command 'del', with args beginning with: 'k'  1]"
	if got != want {
		t.Errorf("EXEC replied %s, want %s", got, want)
	}
}

func TestInternalExecRunsNoDisabledCommand(t *testing.T) {
	const incr = "kindred.exec 1 k \x01\x02 incr k"
	n := newRenamed(t, command.Rename{From: "INCR", To: ""})
	s := n.session()
	n.run(s, incr, "quorum w 1 -- "+incr, "multi", incr, "exec", "multi", "quorum w 1 -- "+incr, "exec")
	n.expect(t, s, "exists k", "0", "multi", "OK", "incrby k 2", "QUEUED", "exec", "[2]")
}

// A transaction or read that takes along the following requests leaves out those that are renamed.
func TestRenamedBehindABatch(t *testing.T) {
	n := newRenamed(t, command.Rename{From: "DEL", To: ""}, command.Rename{From: "EXISTS", To: "del"})
	got := fmt.Sprint(n.replies(t, n.session(), batchOf(
		"mset a 1 b 2", "del a b", "mget a b", "exists a b", "mset a 3 b 4", "multi", "del a b", "exec", "mget a b")))
	want := "[OK 2 [1 2] ERR unknown command 'exists', with args beginning with: 'a' 'b'  OK OK QUEUED [2] [3 4]]"
	if got != want {
		t.Errorf("the replies are %s, want %s", got, want)
	}
}

// Listings show the remaining commands under their original names.
func TestListingsOfRenamedCommands(t *testing.T) {
	n := newRenamed(t, command.Rename{From: "CONFIG", To: "cfg"}, command.Rename{From: "flushall", To: ""})
	s := n.session()
	all := len(n.Table().Specs) - 4 // without kindred.exec, and the three commands that roll back a pop
	if got := n.reply(t, s, batchOf("command count")); got != int64(all-1) {
		t.Errorf("COMMAND COUNT is %v, of %d commands", got, all)
	}
	if got := asList(n.reply(t, s, batchOf("command"))); len(got) != all-1 {
		t.Errorf("COMMAND has %d, of %d commands", len(got), all)
	}
	n.expect(t, s,
		"command list filterby pattern flush*", "[flushdb]",
		"command list filterby pattern cfg", "[]",
		"command list filterby pattern config", "[config]",
		"command getkeys flushall", "ERR Invalid command specified",
	)
	info := asList(n.reply(t, s, batchOf("command info cfg config flushall")))
	if len(info) != 3 || asList(info[0])[0] != "config" || info[1] != (replyNull{}) || info[2] != (replyNull{}) {
		t.Errorf("COMMAND INFO answers %v", info)
	}
}

func TestRenamesThatCannotBe(t *testing.T) {
	table := Table()
	for r, want := range map[command.Rename]error{
		{From: "nosuch", To: ""}: command.ErrNoCommand, {From: "config|set", To: ""}: command.ErrNoCommand,
		{From: "get", To: "SET"}: command.ErrNameTaken, {From: "get", To: "GET"}: nil,
		{From: "get", To: strings.Repeat("x", command.MaxRenamed+1)}: command.ErrLongName,
	} {
		if _, err := table.Renamed(r); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", r, err, want)
		}
	}
}
