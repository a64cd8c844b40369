package redis

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/resp/eval"
	"github.com/kindredkv/kindred/resp/frontend"
)

// TestFunctionsBehaveLikeRedis sends the same commands to a node and to redis-server.
func TestFunctionsBehaveLikeRedis(t *testing.T) {
	const (
		library = "#!lua name=lib\nlocal function get(keys, args) return redis.call('get', keys[1]) end\n" +
			"redis.register_function{function_name='look', callback=get, flags={'no-writes'}, description='looks'}"
		changed = "#!lua name=lib\nredis.register_function('put', function(keys, args) return redis.call('set', " +
			"keys[1], args[1]) end)"
		other = "#!lua name=other\nredis.register_function('look', function() return 1 end)"
		third = "#!lua name=third\nredis.register_function('one', function() return 1 end)"
	)
	for _, proto := range []string{"2", "3"} {
		r, n := startRedis(t), newKeyspace(t)
		s := n.session()
		dump := ""
		for _, args := range [][]string{
			{"hello", proto},
			{"function", "list"}, {"function", "stats"}, {"fcall", "look", "0"}, {"function", "load", library},
			{"function", "load", library},
			{"function", "load", other}, {"function", "load", "REPLACE", other}, {"function", "load", "again", library},
			{"function", "load", "x"},
			{"function", "load", "replace", "replace", library},
			{"function", "list"}, {"function", "list", "withcode"}, {"function", "list", "libraryname", "l*"},
			{"function", "list", "libraryname", "x*"},
			{"function", "list", "libraryname"}, {"function", "list", "what"}, {"function", "stats"},
			{"set", "k", "v"}, {"fcall", "look", "1", "k"}, {"fcall_ro", "look", "1", "k"}, {"fcall", "look", "x"},
			{"fcall", "look", "2", "k"}, {"fcall", "look", "-1"},
			{"fcall", "put", "1", "k", "w"}, {"function", "load", "replace", changed}, {"fcall", "put", "1", "k", "w"},
			{"fcall_ro", "put", "1", "k", "w"},
			{"fcall", "look", "1", "k"}, {"get", "k"}, {"function", "dump"}, {"function", "restore", dump},
			{"function", "restore", dump, "replace"},
			{"function", "load", third}, {"function", "restore", dump, "append"},
			{"function", "restore", dump, "flush"}, {"function", "list"},
			{"function", "restore", "x"}, {"function", "restore", dump, "what"},
			{"function", "restore", dump, "append", "x"},
			{"function", "delete", "lib"}, {"function", "delete", "lib"}, {"function", "restore", dump},
			{"function", "flush", "soon"}, {"function", "flush", "sync"},
			{"function", "flush", "sync", "x"}, {"function", "list"}, {"function", "kill"}, {"function", "dump"},
		} {
			var command [][]byte
			for i, arg := range args {
				if args[0] == "function" && args[1] == "restore" && i == 2 && arg == "" {
					arg = dump
				}
				command = append(command, []byte(arg))
			}
			theirs, ours := r.do(command...), n.replies(t, s, [][][]byte{command})[0]
			if len(args) == 2 && args[1] == "dump" { // theirs is compressed; both restore ours
				dump, _ = ours.(string)
				continue
			}
			if args[0] != "hello" && !reflect.DeepEqual(ours, theirs) {
				t.Errorf("RESP%s: %.60q\nours   %v\ntheirs %v", proto, args, ours, theirs)
			}
		}
	}
}

// Redis Cluster clients send library changes to every node, and expect the reply that each would give on its own.
func TestLibrariesAreSentToEveryNode(t *testing.T) {
	const (
		code    = "#!lua name=lib\nredis.register_function('f', function() return 1 end)"
		changed = "#!lua name=lib\nredis.register_function('f', function() return 2 end)"
		exists  = "ERR Library 'lib' already exists"
		missing = "ERR Library not found"
	)
	a, b, _ := twoNodes(t)
	sa, sb := a.session(), b.session()
	both := func(want string, args ...string) {
		t.Helper()
		var command [][]byte
		for _, arg := range args {
			command = append(command, []byte(arg))
		}
		for i, got := range []any{a.replies(t, sa, [][][]byte{command})[0], b.replies(t, sb, [][][]byte{command})[0]} {
			if fmt.Sprint(got) != want {
				t.Errorf("node %d: %.60q: %v, want %s", i, args, got, want)
			}
		}
	}
	a.expect(t, sa, "function load '"+strings.ReplaceAll(code, "'", `"`)+"'", "lib")
	b.expect(t, sb, "function load '"+strings.ReplaceAll(code, "'", `"`)+"'", exists, "function delete lib", "OK")
	a.expect(t, sa, "function delete lib", missing)

	sa.Persona, sb.Persona = frontend.Cluster, frontend.Cluster
	both("lib", "function", "load", code)
	both(exists, "function", "load", code)
	both(exists, "function", "load", changed)
	both("lib", "function", "load", "replace", changed)
	both(exists, "function", "load", changed)
	dump := a.replies(t, sa, [][][]byte{{[]byte("function"), []byte("dump")}})[0].(string)
	both("OK", "function", "delete", "lib")
	both(missing, "function", "delete", "lib")
	both("OK", "function", "restore", dump)
	both("ERR Library lib already exists", "function", "restore", dump)
	both("OK", "function", "restore", dump, "flush")
	both("OK", "function", "restore", dump, "replace")
	both(exists, "function", "load", changed)
	both("OK", "function", "flush")
	both(missing, "function", "delete", "lib")
	both("lib", "function", "load", code)
}

// The library stands for one that a faster node has accepted.
func TestAnAcceptedLibraryMayLoadSlowly(t *testing.T) {
	if testing.Short() {
		t.Skip("it must compute for longer than FUNCTION LOAD allows")
	}
	n, _, shared := twoNodes(t)
	const code = "#!lua name=slow\nfor i = 1, 3e8 do end redis.register_function('f', function() return 1 end)"
	if err := shared.Set(eval.FunctionPrefix+"slow", []byte(code)); err != nil {
		t.Fatal(err)
	}
	if got := n.reply(t, n.session(), batchOf("fcall f 0")); got != int64(1) {
		t.Errorf("the reply is %v", got)
	}
}

// Two nodes have loaded a function of the same name at once.
func TestTheFirstLibraryWithAFunctionWins(t *testing.T) {
	n, _, shared := twoNodes(t)
	s := n.session()
	for _, library := range []string{"b", "a", "c"} {
		code := fmt.Sprintf("#!lua name=%s\nredis.register_function('f', function() return '%[1]s' end)", library)
		if err := shared.Set(eval.FunctionPrefix+library, []byte(code)); err != nil {
			t.Fatal(err)
		}
		n.run(s, "fcall f 0")
	}
	n.expect(t, s, "fcall f 0", "a", "function delete a", "OK", "fcall F 0", "b", "function delete c", "OK",
		"fcall f 0", "b", "function delete b", "OK", "fcall f 0", "ERR Function not found")
}

func TestLoadingALibraryOrUserCostsTheSameBesideMany(t *testing.T) {
	for name, format := range map[string]string{
		"library": "function load '#!lua name=l%d\nredis.register_function([[f%[1]d]], function() return 1 end)'",
		"user":    "acl setuser u%d on nopass",
	} {
		n, added := newKeyspace(t), 0
		s := n.session()
		allocatedBy := func(commands int) uint64 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			for range commands {
				if added++; strings.Contains(n.run(s, fmt.Sprintf(format, added)), "ERR") {
					t.Fatalf("%s %d was refused", name, added)
				}
			}
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc
		}
		allocatedBy(100)
		few := allocatedBy(100)
		allocatedBy(2000)
		if many := allocatedBy(100); many > 2*few {
			t.Errorf("%s: %d bytes beside 100 others, and %d beside 2,200", name, few/100, many/100)
		}
	}
}
