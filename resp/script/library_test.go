package script

import (
	"fmt"
	"strings"
	"testing"
)

func TestLibraryErrors(t *testing.T) {
	const head = "#!lua name=lib\n"
	for _, c := range []struct{ code, want string }{
		{"return 1", "ERR Missing library metadata"},
		{"#!lua name=x", "ERR Invalid library metadata"},
		{"#!lua\n", "ERR Library name was not given"},
		{"#!lua name=a name=b\n", "ERR Invalid metadata value, name argument was given multiple times"},
		{"#!lua name=a flags=b\n", "ERR Invalid metadata value given: flags=b"},
		{"#!lua name=a-b\n", "ERR Library names can only contain letters, numbers, or underscores(_) and must be at " +
			"least one character long"},
		{"#!js name=a\n", "ERR Engine 'js' not found"},
		{head, "ERR No functions registered"},
		{head + "x=", "ERR Error compiling function: user_function:2: unexpected symbol near '<eof>'"},
		{head + "string.len('x')",
			"ERR Error registering functions: ERR user_function:2: Script attempted to access nonexistent global " +
				"variable 'string'"},
		{head + "redis.call('get','x')",
			"ERR Error registering functions: ERR user_function:2: Script attempted to access nonexistent global " +
				"variable 'call'"},
		{head + "function f() end",
			"ERR Error registering functions: ERR user_function:2: Attempt to modify a readonly table"},
		{head + "redis.register_function('f')",
			"ERR Error registering functions: ERR calling redis.register_function with a single argument is only " +
				"applicable to Lua table (representing named arguments)."},
		{head + "redis.register_function('f',1)",
			"ERR Error registering functions: ERR second argument to redis.register_function must be a function"},
		{head + "redis.register_function({},function() end)",
			"ERR Error registering functions: ERR first argument to redis.register_function must be a string"},
		{head + "redis.register_function()",
			"ERR Error registering functions: ERR wrong number of arguments to redis.register_function"},
		{head + "redis.register_function{callback=function() end}",
			"ERR Error registering functions: ERR redis.register_function must get a function name argument"},
		{head + "redis.register_function{function_name='f'}",
			"ERR Error registering functions: ERR redis.register_function must get a callback argument"},
		{head + "redis.register_function{function_name='f',callback=1}",
			"ERR Error registering functions: ERR callback argument given to redis.register_function must be a " +
				"function"},
		{head + "redis.register_function{what=1}",
			"ERR Error registering functions: ERR unknown argument given to redis.register_function"},
		{head + "redis.register_function{function_name='f',callback=function() end,flags={'x'}}",
			"ERR Error registering functions: ERR unknown flag given"},
		{head + "redis.register_function('a-b',function() end)",
			"ERR Error registering functions: ERR Library names can only contain letters, numbers, or underscores(_) " +
				"and must be at least one character long"},
		{head + "redis.register_function('f',function() end) redis.register_function('f',function() end)",
			"ERR Error registering functions: ERR Function already exists in the library"},
	} {
		run := NewEngine(limited).Start()
		_, err := run.Load(c.code, fixedHost{})
		run.Close()
		if err == nil || err.Error() != c.want {
			t.Errorf("%q:\n got %v\nwant %s", c.code, err, c.want)
		}
	}
}

// TestFunctions runs functions of a library outside a lease, where each call finds its variables as they were loaded.
func TestFunctions(t *testing.T) {
	e := NewEngine(limited)
	loader := e.Start()
	l, err := loader.Load(`#!lua name=lib
local n, list = 0, {}
local function count() n = n + 1 list[#list + 1] = n return n + #list end
redis.register_function('count', count)
redis.register_function{function_name='echo', flags={'no-writes', 'allow-stale'}, description='returns what it gets',
  callback=function(keys, args) return {keys[1], args[2], redis.call('get', 'x')} end}
redis.register_function('fail', function() return redis.call('fail').x.y end)
redis.register_function('globals', function() return KEYS end)
redis.register_function('json', function(keys, args) return cjson.encode(args) end)
local kept = redis
redis.register_function('late', function() kept.register_function('more', count) end)`, fixedHost{})
	loader.Close()
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, f := range l.Functions {
		names = append(names, fmt.Sprintf("%s%v%q", f.Name, f.Flags.Names(), f.Description))
	}
	const want = `count[]"" echo[no-writes allow-stale]"returns what it gets" fail[]"" globals[]"" json[]"" late[]""`
	if got := strings.Join(names, " "); got != want {
		t.Errorf("functions are %s, want %s", got, want)
	}
	call := &Call{
		Proto: 2, Host: fixedHost{[]byte("$5\r\nvalue\r\n")}, Keys: [][]byte{[]byte("k")},
		Args: [][]byte{[]byte("a"), []byte("b")},
	}
	for range 3 {
		for name, want := range map[string]string{
			"count": ":2\r\n",
			"echo":  "*3\r\n$1\r\nk\r\n$1\r\nb\r\n$5\r\nvalue\r\n",
			"fail": "-ERR user_function:7: attempt to index field 'x' (a nil value) script: fail, on " +
				"@user_function:7.\r\n",
			"globals": "-ERR user_function:8: Script attempted to access nonexistent global variable 'KEYS' script: " +
				"globals, on @user_function:8.\r\n",
			"late": "-ERR redis.register_function can only be called on FUNCTION LOAD command script: late, on " +
				"@user_function:11.\r\n",
			"json": "$9\r\n[\"a\",\"b\"]\r\n",
		} {
			run := e.Start()
			if got := string(run.Function(l, name, call, nil)); got != want {
				t.Errorf("%s returns %q, want %q", name, got, want)
			}
			run.Close()
		}
	}
}

// The first call loads the library into its interpreter.
func TestEveryCallOfAFunctionUsesItsSeed(t *testing.T) {
	loader := NewEngine(limited).Start()
	defer loader.Close()
	l, err := loader.Load("#!lua name=lib\nredis.register_function('f', function() return math.random(1e9) end)",
		fixedHost{})
	if err != nil {
		t.Fatal(err)
	}
	run, call := NewEngine(limited).Start(), &Call{Proto: 2, Host: fixedHost{}, Seed: 1}
	defer run.Close()
	first, second := string(run.Function(l, "f", call, nil)), string(run.Function(l, "f", call, nil))
	if first != second || first[0] != ':' {
		t.Errorf("the replies are %q and %q", first, second)
	}
}
