package script

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kindredkv/kindred/internal/lua"
)

// capped is the memory of the scripts here, and heapCap what the heap may grow by for one: the limit is checked every
// 8 MB, and a buffer that grows exists twice for a moment.
const (
	capped  = 16 << 20
	heapCap = 8 * capped
)

// runCapped runs a script, for a time at most, and returns its reply and by how much the live heap has grown. It ends
// a script that gets beyond heapCap.
func runCapped(text string, timeout time.Duration) (reply string, grown int) {
	s, err := Compile(text)
	if err != nil {
		return err.Error(), 0
	}
	live := func() int {
		sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(sample)
		return int(sample[0].Value.Uint64())
	}
	defer debug.SetGCPercent(debug.SetGCPercent(50))
	runtime.GC()
	before, run := live(), NewEngine(capped).Start()
	defer run.Close()
	defer time.AfterFunc(timeout, func() { run.Stop("timeout") }).Stop()
	var over atomic.Bool
	most := make(chan int)
	go func() {
		peak := 0
		for ; !over.Load(); time.Sleep(time.Millisecond) {
			peak = max(peak, live()-before)
			if peak > heapCap {
				run.Stop("beyond the cap")
			}
		}
		most <- max(peak, live()-before)
	}()
	b := run.Eval(s, &Call{Proto: 2, Host: fixedHost{[]byte("$300\r\n" + strings.Repeat("r", 300) + "\r\n")}}, nil)
	over.Store(true)
	return string(b[:min(len(b), 300)]), <-most
}

// prelude has values that take little memory and stand for much.
const prelude = `local big, many, cycle, wide = string.rep("x", 2^20), {}, {}, {}
for i = 1, 7000 do many[i] = big end
cycle[1], cycle.again = cycle, cycle
for i = 1, 40 do wide = {wide, wide} end
local function hoard(f) local kept = {} for i = 1, 1e9 do kept[i] = f(i) end end
`

// Whatever a script makes the libraries allocate counts against its limit.
func TestLibrariesKeepToTheLimit(t *testing.T) {
	for _, text := range []string{
		`big:gsub(".+", string.rep("%0", 1e4))`,
		`big:gsub("(.+)", string.rep("%1", 1e4))`,
		`big:gsub(".", function() return big end)`,
		`local function f() return (big:gsub("x$", f)) end f()`,
		`table.concat(many)`,
		`table.concat(many, big, 1, 100)`,
		`string.format(string.rep("%s", 7000), unpack(many))`,
		`string.format(string.rep("%q", 7000), unpack(many))`,
		`cjson.encode(many)`,
		`cjson.encode(string.rep("\0", 4 * 2^20))`,
		`cjson.encode(wide)`,
		`cjson.encode_sparse_array(false, 0) cjson.encode({[2e9] = 1})`,
		`cjson.decode("[" .. string.rep("[],", 2^20) .. "1]")`,
		`cmsgpack.pack(many)`,
		`cmsgpack.pack(unpack(many))`,
		`cmsgpack.unpack("\221\0\48\0\0" .. string.rep("\144", 3 * 2^20))`,
		`struct.pack(string.rep("s", 7000), unpack(many))`,
		`redis.call("rpush", "l", unpack(many))`,
		`redis.acl_check_cmd("rpush", "l", unpack(many))`,
		`loadstring(string.rep("a=1;", 2^20))`,
		`load(function() return big end)`,
		`hoard(function(i) return big:sub(i, i + 2^18) end)`,
		`hoard(function(i) return big:match("(.*)", i + 1) end)`,
		`hoard(function() return (struct.unpack("c500000", big)) end)`,
		`hoard(function() return struct.pack("c500000", big) end)`,
		`hoard(function() return string.format("%s", big:sub(2^19)) end)`,
		`local half = big:sub(2^19) hoard(function() return table.concat({half}) end)`,
		`hoard(function() return select(2, pcall(function() error(big) end)) end)`,
		`hoard(function() return select(2, pcall(assert, false, big)) end)`,
		`hoard(function() return redis.error_reply(big) end)`,
		`hoard(function(i) return (big .. i):gmatch("x") end)`,
		`hoard(function(i) local s = big .. i return coroutine.wrap(function() return s end) end)`,
		`hoard(function(i) return loadstring("return '" .. big:sub(2^20 - 2^16) .. "'") end)`,
		`hoard(function(i) local t = {a = 1} t[big .. i] = nil return t end)`,
		`hoard(cjson.new)`,
	} {
		reply, grown := runCapped(prelude+text, time.Minute)
		if !strings.HasPrefix(reply, "-ERR "+lua.NoMemory) || grown > heapCap {
			t.Errorf("%s: %q, and the heap grew by %d MB", text, reply, grown>>20)
		}
	}
}

func TestDepthAndResultsAreBounded(t *testing.T) {
	for text, want := range map[string]string{
		`cjson.encode_max_depth(2e9) return cjson.encode(cycle)`:                 "excessive nesting",
		`cjson.decode_max_depth(2e9) return cjson.decode(string.rep("[", 2^22))`: "too many nested",
		`return many`: "too large",
		`redis.log(0, unpack(many)) return "done"`: "done",
	} {
		if reply, grown := runCapped(prelude+text, time.Minute); !strings.Contains(reply, want) || grown > heapCap {
			t.Errorf("%s: %q, and the heap grew by %d MB", text, reply, grown>>20)
		}
	}
	_, err := Compile(strings.Repeat("a=1;", 1<<20))
	if err == nil || !strings.Contains(err.Error(), "too many tokens") {
		t.Errorf("a text of 4 million tokens: %v", err)
	}
}

// Scripts that run at the same time share one budget.
func TestScriptsShareABudget(t *testing.T) {
	e := NewEngine(limited)
	s, err := Compile(`return #string.rep("x", 50 * 2^20)`)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // a closed run gives its share back
		var got []string
		runs := []*Run{e.Start(), e.Start(), e.Start()}
		for _, run := range runs {
			got = append(got, string(run.Eval(s, &Call{Proto: 2, Host: fixedHost{}}, nil))[:8])
		}
		for _, run := range runs {
			run.Close()
		}
		if want := []string{":5242880", ":5242880", "-ERR not"}; !slices.Equal(got, want) {
			t.Errorf("replies %q, want %q", got, want)
		}
	}
}

// libraryFunctions are the names of all functions that scripts have.
func libraryFunctions() (names []string) {
	for name, v := range NewEngine(capped).newWorld().state.Globals.All {
		if v.Kind() == lua.KindFunction {
			names = append(names, name.Str())
		}
		if v.Kind() != lua.KindTable || name.Str() == "_G" {
			continue
		}
		for field, f := range v.AsTable().All {
			if f.Kind() == lua.KindFunction {
				names = append(names, name.Str()+"."+field.Str())
			}
		}
	}
	slices.Sort(names)
	return names
}

// FuzzLibraries calls library functions with drawn arguments, and keeps their results. None may panic, overflow the
// stack, outlast a Stop or get beyond the limit.
func FuzzLibraries(f *testing.F) {
	names := libraryFunctions()
	values := []string{
		"big", "many", "cycle", "wide", "unpack(many)", "text", "text:rep(1e4)", "text:rep(2^18)", "last",
		"nil", "true", "0", "1", "-1", "7000", "2e9", "-2e9", "2^53", "0/0",
		"function() return big end", "{}", "'.+'",
	}
	for i := range names {
		f.Add([]byte{byte(i), 0, 6, 7, byte(i), 1, 15, 4}, "%0")
	}
	f.Fuzz(func(t *testing.T, calls []byte, text string) {
		var b strings.Builder
		b.WriteString(prelude + "local kept, last, text = {}, nil, '")
		for _, c := range []byte(text[:min(len(text), 16)]) {
			fmt.Fprintf(&b, `\%03d`, c)
		}
		b.WriteString("' for i = 1, 200 do\n")
		for call := range slices.Chunk(calls[:min(len(calls), 16)], 4) {
			b.WriteString("last = select(2, pcall(" + names[int(call[0])%len(names)])
			for _, value := range call[1:] {
				b.WriteString(", " + values[int(value)%len(values)])
			}
			b.WriteString(")) kept[#kept + 1] = last\n")
		}
		b.WriteString("end")
		if reply, grown := runCapped(b.String(), 30*time.Millisecond); grown > heapCap {
			t.Errorf("%s\n%q, and the heap grew by %d MB", b.String(), reply, grown>>20)
		}
	})
}
