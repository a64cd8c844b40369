package redis

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/command"
)

// callsEach is a script that calls the commands in ARGV, each preceded by its length, and returns all their replies.
const callsEach = `redis.setresp(tonumber(ARGV[1]))
local replies, at = {}, 2
while ARGV[at] do
	local n = tonumber(ARGV[at])
	local reply = redis.pcall(unpack(ARGV, at + 1, at + n))
	replies[#replies + 1], at = reply == nil and "null" or reply, at + n + 1
end
return replies`

func commandOf(words ...string) (args [][]byte) {
	for _, word := range words {
		args = append(args, []byte(word))
	}
	return args
}

// inScript is an EVAL that calls commands.
func inScript(proto string, commands [][][]byte) [][]byte {
	eval := commandOf("eval", callsEach, "0", proto)
	for _, args := range commands {
		eval = append(append(eval, []byte(strconv.Itoa(len(args)))), args...)
	}
	return eval
}

// TestCommandsInScriptsBehaveLikeRedis has a node and redis-server run the same random commands in scripts, and
// compares what each command answers there.
func TestCommandsInScriptsBehaveLikeRedis(t *testing.T) {
	testkit.NeedRedis(t)
	rounds := 3000
	if !testkit.Soak {
		rounds /= 5
	}
	for i, proto := range []string{"2", "3"} {
		t.Run("RESP"+proto, func(t *testing.T) {
			t.Parallel()
			n, seed := newKeyspace(t), testkit.Seed+uint64(i)
			d := &differential{t: t, redis: startRedis(t), node: n, session: n.session()}
			d.generator, d.name = newGenerator(seed, nil), fmt.Sprintf("seed %d, RESP%s", seed, proto)
			d.compare(batchOf("hello " + proto))
			for round := range rounds {
				n.cluster.store.SetStandalone(round < rounds/2)
				d.batch = 1 + d.generator.rng.IntN(8)
				d.compareScript(proto, slices.DeleteFunc(d.draw(), func(args [][]byte) bool {
					spec := n.Table().Find(args)
					blocks := slices.ContainsFunc(args, func(a []byte) bool { return command.EqualFold(a, "block") })
					return spec != nil && differsInScripts(spec) || blocks
				}))
			}
		})
	}
}

func (d *differential) compareScript(proto string, commands [][][]byte) {
	d.t.Helper()
	eval, began := inScript(proto, commands), time.Now()
	theirs, ours := d.redis.do(eval...), d.node.reply(d.t, d.session, [][][]byte{eval})
	d.skew = max(d.skew, time.Since(began))
	their, our := asList(theirs), asList(ours)
	if len(their) != len(commands) || len(our) != len(commands) {
		d.t.Fatalf("%s, %q\nours   %.500v\ntheirs %.500v", d.name, commands, ours, theirs)
	}
	for i, args := range commands {
		d.trace = append(d.trace, args)
		if !alike(string(args[0]), shortestDoubles(their[i]), shortestDoubles(our[i]), d.skew) {
			d.t.Fatalf("%s, command %d of %q, after\n%sours   %#v\ntheirs %#v",
				d.name, i, commands, d.recent(), our[i], their[i])
		}
	}
}

// shortestDoubles rewrites the RESP3 doubles of a reply, whose values stay exact. Redis 7.0 prints those of a script
// with 17 digits, later versions with as few as it takes.
func shortestDoubles(reply any) any {
	switch r := reply.(type) {
	case []any:
		list := slices.Clone(r)
		for i := range list {
			list[i] = shortestDoubles(list[i])
		}
		return list
	case string:
		text, isDouble := strings.CutPrefix(r, ",")
		if f, err := strconv.ParseFloat(text, 64); isDouble && err == nil {
			return "," + strconv.FormatFloat(f, 'g', -1, 64)
		}
	}
	return reply
}

// Commands on whole databases take effect in order, and see the earlier changes.
func TestKeyspaceCommandsKeepTheirOrder(t *testing.T) {
	look := []string{"dbsize", "keys *", "scan 0 count 100", "mget a b new"}
	flushesSwapped := []string{"swapdb 0 1", "flushdb", "set new 1", "swapdb 0 1", "select 1"}
	redis, n := startRedis(t), newKeyspace(t)
	for _, lines := range [][]string{
		{"flushdb", "set new 1", "exists a"},
		{"get a", "set new 1", "flushdb", "get new", "incr a", "flushdb", "incr a"},
		{"flushall", "dbsize", "keys *", "randomkey", "set new 1", "randomkey", "select 1", "dbsize", "get b"},
		{"select 1", "flushdb", "set new 1", "dbsize", "select 0"},
		{"flushdb now", "flushall sync async", "swapdb 0 99", "swapdb x 1", "set new 1"},
		{"set new 1", "swapdb 0 1", "get new", "set a 7", "dbsize", "move b 1", "copy a c db 1"},
		flushesSwapped,
		{"del a", "del b", "randomkey", "rpush new x", "randomkey", "scan 0 type list", "scan 0 match a*"},
		{"del a", "randomkey", "rpush a x", "scan 0 type list", "scan 0 type string", "rename b new"},
	} {
		commands := batchOf(slices.Concat(lines, look)...)
		ways := map[string][][][]byte{
			"script":                {inScript("2", commands)},
			"script in transaction": {commandOf("multi"), inScript("2", commands), commandOf("exec")},
			"transaction":           slices.Concat(batchOf("multi"), commands, batchOf("exec")),
		}
		for way, batch := range ways {
			s := n.session()
			fill := batchOf("flushall", "select 1", "set b one", "select 0", "mset a 1 b 2")
			redis.doAll(fill)
			n.serve(s, fill)
			if way == "transaction" && slices.Equal(lines, flushesSwapped) {
				if _, refused := n.replies(t, s, batch)[len(batch)-1].(replyError); !refused {
					t.Errorf("%s %q is not refused", way, lines)
				}
				batch = nil // Redis shows the unchanged data
			}
			batch = slices.Concat(batch, batchOf("select 0"), batchOf(look...), batchOf("select 1"), batchOf(look...))
			theirs, ours := inOrder(redis.doAll(batch)), inOrder(n.replies(t, s, batch))
			if !reflect.DeepEqual(theirs, ours) {
				t.Errorf("%s %q\nours   %v\ntheirs %v", way, lines, ours, theirs)
			}
		}
	}
}

// inOrder sorts the lists in a reply that have only strings.
func inOrder(reply any) any {
	list, ok := reply.([]any)
	if !ok {
		return reply
	}
	if !slices.ContainsFunc(list, func(v any) bool { _, text := v.(string); return !text }) {
		return fmt.Sprint(sorted(list))
	}
	for i := range list {
		list[i] = inOrder(list[i])
	}
	return list
}

// differsInScripts are the blocking commands that scripts may call from Redis 7.2 on, and WAIT and MIGRATE.
func differsInScripts(spec *command.Spec) bool {
	return spec.Block != nil && spec.Flags&command.NoScript != 0 || spec.WaitsLong
}

// Scripts are refused the commands that Redis refuses them.
func TestCommandsThatScriptsMayCall(t *testing.T) {
	redis, n := startRedis(t), newKeyspace(t)
	refused := func(reply any) bool { return strings.Contains(fmt.Sprint(reply), "not allowed from script") }
	for _, spec := range Table().All {
		if spec.Since == command.Kindred || spec.Since >= "7.1" || len(spec.Subcommands) > 0 || differsInScripts(spec) {
			continue
		}
		words := strings.Split(spec.FullName(), "|")
		for len(words) < max(spec.Arity, -spec.Arity) {
			words = append(words, "1")
		}
		eval := inScript("2", [][][]byte{commandOf(words...)})
		theirs, ours := redis.do(eval...), n.reply(t, n.session(), [][][]byte{eval})
		if refused(theirs) != refused(ours) {
			t.Errorf("%s: %.200v, Redis answers %.200v", spec.FullName(), ours, theirs)
		}
	}
}
