package script

import (
	"strings"
	"sync"
	"testing"
)

// limited has little memory, so that tests reach its end soon.
const limited = 64 << 20

func run(t *testing.T, e *Engine, text string) string {
	t.Helper()
	return strings.TrimSuffix(string(evaluate(e, text, fixedHost{[]byte("$5\r\nvalue\r\n")}, 2)), "\r\n")
}

// TestNumbersAsArguments covers numbers that redis-server 7.0 formats differently from 7.2.
func TestNumbersAsArguments(t *testing.T) {
	host := &argsHost{}
	evaluate(NewEngine(limited), `redis.call("x", 0.1, 3, -0, 1e20, 1e300, 2^53, 1/0, 12.5)`, host, 2)
	if got, want := host.args, "x 0.1 3 0 1e+20 1e+300 9007199254740992 inf 12.5"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Redis does this on x86-64, where the key overflows an int. Elsewhere it refuses the table as a sparse array.
func TestTimestampsAsJSONKeysMakeAnObject(t *testing.T) {
	got := run(t, NewEngine(limited), `return cjson.encode({[1700000000000] = 1})`)
	if want := `{"1700000000000":1}`; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The results are those of Valkey 9.1 for server, and of Redis 8.8 for cjson.
func TestAdditionsOfLaterServers(t *testing.T) {
	const marking = `cjson.decode_array_with_array_mt(true) `
	e := NewEngine(limited)
	for _, c := range []struct{ text, want string }{
		{`return server == redis and server.call("get", "k")`, "value"},
		{marking + `return cjson.encode(cjson.decode('{"a":[[],{}]}'))`, `{"a":[[],{}]}`},
		{marking + `local t = cjson.decode('[1]') t.x = 1 return cjson.encode(t)`, `[1]`},
		{marking + `getmetatable(cjson.decode('[]')).x = 1`, "readonly table"},
		{`return cjson.encode({setmetatable({}, {__is_cjson_array = true}), cjson.decode('[]')})`, `[[],{}]`},
	} {
		if got := run(t, e, c.text); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.text, got, c.want)
		}
	}
	r := e.Start()
	defer r.Close()
	if _, err := r.Load("#!lua name=l\nserver.register_function('f', function() end)", fixedHost{}); err != nil {
		t.Error(err)
	}
}

type argsHost struct {
	fixedHost
	args string
}

func (h *argsHost) Call(args [][]byte, _ uint8) []byte {
	var words []string
	for _, a := range args {
		words = append(words, string(a))
	}
	h.args = strings.Join(words, " ")
	return []byte("+OK\r\n")
}

// TestHostileScriptsEnd runs scripts that would use unbounded time or memory. Each must fail with its own error.
func TestHostileScriptsEnd(t *testing.T) {
	deep := func(open, inner, closing string, n int) string {
		return "return " + strings.Repeat(open, n) + inner + strings.Repeat(closing, n)
	}
	for _, c := range []struct{ name, text, want string }{
		{"doubled string", `local s = "x" while true do s = s .. s end`, "not enough memory"},
		{"repeated string", `return string.rep("x", 2^30)`, "string length overflow"},
		{"strings kept", `local t = {} for i = 1, 1e9 do t[i] = string.rep("x", 2^20) .. i end`, "not enough memory"},
		{"long table", `local t = {} for i = 1, 1e9 do t[i] = i end`, "not enough memory"},
		{"nested tables", `local t = {} while true do t = {t} end`, "not enough memory"},
		{"many closures", `local t = {} for i = 1, 1e9 do t[i] = function() return i end end`, "not enough memory"},
		{"coroutines", `local t = {} for i = 1, 1e9 do t[i] = coroutine.create(function() end) end`,
			"not enough memory"},
		{"caught lack of memory", `while true do pcall(function() local s = "x" while true do s = s .. s end end) end`,
			"not enough memory"},
		{"replacement that grows", `return (string.rep("x", 2^20):gsub("x", string.rep("y", 2^20)))`,
			"not enough memory"},
		{"concatenated table", `local t = {} for i = 1, 1000 do t[i] = string.rep("x", 2^20) end return ` +
			`#table.concat(t)`, "not enough memory"},
		{"long format", `return #string.format(string.rep("%99d", 2^20), unpack({}, 1, 10))`,
			"number expected, got nil"},
		{"recursion", `local function f() return 1 + f() end return f()`, "stack overflow"},
		{"recursion through pcall", `local function f() return pcall(f) end return tostring(f())`, "$4\r\ntrue"},
		{"recursion through metamethods",
			`local t = setmetatable({}, {}) getmetatable(t).__index = function(t, k) return t[k .. 1] end return t.x`,
			"C stack overflow"},
		{"recursion through gsub", `local function f(s) return (s:gsub(".", f)) end return f("x")`, "C stack overflow"},
		{"coroutines in each other", `local function f() return coroutine.wrap(f)() end return f()`,
			"C stack overflow"},
		{"deep JSON", `return cjson.decode(string.rep("[", 2^20))`, "too many nested data structures"},
		{"deep MessagePack", `return cmsgpack.unpack(string.rep("\145", 2^20))`, "stack overflow"},
		{"table in itself", `local t = {} t[1] = t return cjson.encode(t)`, "excessive nesting"},
		{"parentheses", deep("(", "1", ")", 1e5), "chunk has too many syntax levels"},
		{"tables in text", deep("{", "", "}", 1e5), "chunk has too many syntax levels"},
		{"minus signs", deep("- ", "1", "", 1e6), "chunk has too many syntax levels"},
		{"functions in text", deep("function() return ", "1", " end", 1e5), "chunk has too many syntax levels"},
		{"fields in a row", "local a return a" + strings.Repeat(".b", 1e6), "chunk has too many syntax levels"},
		{"sums in a row", "local a return a" + strings.Repeat("+a", 1e6), "chunk has too many syntax levels"},
		{"pattern of many parts", `return (string.rep("a", 2^20)):find(string.rep("a?", 2^20) .. "b")`,
			"pattern too complex"},
		{"stack of arguments", `local t = {} for i = 1, 7000 do t[i] = i end local function f(...) return 1 + f(1, ` +
			`...) end return f(unpack(t))`, "stack overflow"},
		{"result that has no end", `local t = {} t[1] = t t[2] = t return t`, "too large"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := run(t, NewEngine(limited), c.text); !strings.Contains(got, c.want) {
				t.Errorf("got %.300q, want %q in it", got, c.want)
			}
		})
	}
}

// startedHost signals when the script has called a command.
type startedHost struct {
	fixedHost
	started chan struct{}
	once    *sync.Once
}

func (h startedHost) Call([][]byte, uint8) []byte {
	h.once.Do(func() { close(h.started) })
	return h.reply
}

// TestStop ends scripts that go on for ever, from another goroutine.
func TestStop(t *testing.T) {
	for _, text := range []string{
		`while true do end`,
		`repeat until false`,
		`for i = 1, math.huge do end`,
		`local function f() return f() end f()`,
		`while true do pcall(function() while true do end end) end`,
		`while true do pcall(error, "x") end`,
		`local co = coroutine.wrap(function() while true do end end) co()`,
		`local t = setmetatable({}, {__index = function() while true do end end}) return t.x`,
		`table.sort({3, 2, 1, 4, 5, 6}, function() while true do end end)`,
		`return (string.rep("a", 40000)):find(string.rep(".-", 30) .. "b")`,
		`while true do string.rep("x", 100) end`,
		`while true do redis.call("get", "x") end`,
		`for k in function() return 1 end do end`,
	} {
		e := NewEngine(limited)
		s, err := Compile(`redis.call("begin") ` + text)
		if err != nil {
			t.Fatal(err)
		}
		run := e.Start()
		host := startedHost{fixedHost{[]byte(":1\r\n")}, make(chan struct{}), new(sync.Once)}
		go func() {
			<-host.started
			run.Stop("killed")
		}()
		got := string(run.Eval(s, &Call{Proto: 2, Host: host}, nil))
		again := string(run.Eval(s, &Call{Proto: 2, Host: host}, nil))
		run.Close()
		run.Stop("too late")
		if !strings.HasSuffix(got, ", on @user_script:1.\r\n") ||
			!strings.HasPrefix(again, "-ERR killed script: "+s.SHA) {
			t.Errorf("%s: got %.200q, and again %.200q", text, got, again)
		}
		if got := string(evaluate(e, "return 1", host, 2)); got != ":1\r\n" {
			t.Errorf("%s: the next script returns %q", text, got)
		}
	}
}

// goneHost ends the script at the second command.
type goneHost struct {
	fixedHost
	calls int
}

func (h *goneHost) Call([][]byte, uint8) []byte {
	if h.calls++; h.calls == 2 {
		return nil
	}
	return h.reply
}

// TestHostEndsScript has a host that drops a run. The script can't catch that, and runs again from its start.
func TestHostEndsScript(t *testing.T) {
	s, err := Compile(`local n = 0 for i = 1, 3 do pcall(redis.call, "incr", "x") n = n + 1 end return n`)
	if err != nil {
		t.Fatal(err)
	}
	run := NewEngine(limited).Start()
	defer run.Close()
	host := &goneHost{fixedHost: fixedHost{[]byte(":1\r\n")}}
	call := &Call{Proto: 2, Host: host}
	if got := run.Eval(s, call, []byte("before")); string(got) != "before" || host.calls != 2 {
		t.Errorf("after %d calls the dropped run gives %q", host.calls, got)
	}
	if got := run.Eval(s, call, nil); string(got) != ":3\r\n" {
		t.Errorf("the run after it gives %q", got)
	}
}

// TestRunsAreIsolated runs scripts that leave state in the interpreter, followed by scripts that would see it.
func TestRunsAreIsolated(t *testing.T) {
	e := NewEngine(limited)
	for _, c := range []struct{ first, second, want string }{
		{`cjson.encode_number_precision(3)`, `return cjson.encode(3.14159)`, "$7\r\n3.14159"},
		{`cjson.encode_sparse_array(true)`, `return cjson.encode({[100] = 1})`,
			"Cannot serialise table: excessively sparse array"},
		{`redis.setresp(3)`, `return type(redis.call("get", "x"))`, "$6\r\nstring"},
		{`KEYS.x = 1 ARGV[9] = 2`, `return {tostring(KEYS.x), tostring(ARGV[9])}`, "*2\r\n$3\r\nnil\r\n$3\r\nnil"},
		{`pcall(function() string.x = 1 end) pcall(rawset, _G, "x", 1)`,
			`return tostring(rawget(_G, "x")) .. tostring(string.x)`, "$6\r\nnilnil"},
		{`error("x")`, `return 1`, ":1"},
		{`local function f() return 1 + f() end f()`,
			`local function f(n) if n == 0 then return 0 end return f(n - 1) + 1 end return f(10000)`, ":10000"},
	} {
		run(t, e, c.first)
		if got := run(t, e, c.second); !strings.Contains(got, c.want) {
			t.Errorf("after %s: %s\ngot %q, want %q", c.first, c.second, got, c.want)
		}
	}
}

func TestShebang(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"#!lua\nreturn 1", ""},
		{"#!lua flags=\nreturn 1", ""},
		{"#!lua flags=no-writes,allow-stale\nreturn 1", "no-writes allow-stale"},
		{"#!lua flags=allow-oom,no-cluster,allow-cross-slot-keys\nreturn 1",
			"allow-oom no-cluster allow-cross-slot-keys"},
		{"#!lua", "ERR Invalid script shebang"},
		{"#!not-lua\nreturn 1", "ERR Unexpected engine in script shebang: #!not-lua"},
		{"#!lua badger=data\nreturn 1", "ERR Unknown lua shebang option: badger=data"},
		{"#!lua flags=no-writes,what\nreturn 1", "ERR Unexpected flag in script shebang: what"},
		{"#!lua 'x\nreturn 1", "ERR Invalid engine in script shebang"},
		{"#!lua\n\nreturn if", "ERR Error compiling script (new function): user_script:3: unexpected symbol near 'if'"},
	} {
		s, err := Compile(c.text)
		got := ""
		if err != nil {
			got = err.Error()
		} else {
			got = strings.Join(s.Flags.Names(), " ")
		}
		if got != c.want {
			t.Errorf("%q: got %q, want %q", c.text, got, c.want)
		}
	}
}

// With the 32-bit seeds of lrand48, about ten of these ids would repeat.
func TestRandomIDsOfManyRunsDiffer(t *testing.T) {
	e, seen := NewEngine(limited), map[string]bool{}
	for i := range 300_000 {
		id := run(t, e, "return math.random(1e9)..math.random(1e9)")
		if seen[id] {
			t.Fatalf("run %d repeats %s", i, id)
		}
		seen[id] = true
	}
}
