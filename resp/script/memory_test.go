package script

import (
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

// capped is the memory limit of the scripts here, and heapCap the heap growth allowed for one: the limit is checked
// every 8 MB, and a growing buffer briefly exists twice.
const (
	capped  = 16 << 20
	heapCap = 8 * capped
)

// runCapped runs a script with a timeout, and returns its reply and the growth of the live heap. It stops a script that
// exceeds heapCap.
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
	maxVal := make(chan int)
	go func() {
		peak := 0
		for ; !over.Load(); time.Sleep(time.Millisecond) { // samples the real heap
			peak = max(peak, live()-before)
			if peak > heapCap {
				run.Stop("beyond the cap")
			}
		}
		maxVal <- max(peak, live()-before)
	}()
	b := run.Eval(s, &Call{Proto: 2, Host: fixedHost{[]byte("$300\r\n" + strings.Repeat("r", 300) + "\r\n")}}, nil)
	over.Store(true)
	return string(b[:min(len(b), 300)]), <-maxVal
}

// prelude defines values that take little memory but expand to a lot.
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

// What is known to be too large is refused before any of it is allocated.
func TestSizesAreCheckedBeforeAllocating(t *testing.T) {
	for _, text := range []string{
		`big:gsub(".+", string.rep("%0", 1e4))`,
		`big:gsub("(.+)", string.rep("%1", 1e4))`,
		`table.concat(many)`,
		`cjson.encode(many)`,
		`cmsgpack.pack(many)`,
		`return many`,
	} {
		before := allocated()
		reply := evalOnce(t, NewEngine(256<<20), prelude+text, 0, time.Minute)
		refused := strings.Contains(reply, lua.NoMemory) || strings.Contains(reply, "too large")
		if n := allocated() - before; !refused || n > 16<<20 {
			t.Errorf("%s: %.80q after %d MB", text, reply, n>>20)
		}
	}
}

// Garbage counts against Call.Quota too, because other commands wait for that work.
func TestQuickCountsAllThatIsAllocated(t *testing.T) {
	s, err := Compile(`for i = 1, tonumber(ARGV[1]) do local s = string.rep("x", 1e5) end`)
	if err != nil {
		t.Fatal(err)
	}
	e := NewEngine(capped)
	for _, rounds := range []string{"9", "11", "9"} {
		run := e.Start()
		run.Eval(s, &Call{Proto: 2, Args: [][]byte{[]byte(rounds)}, Quota: 1e6}, nil)
		if want := rounds == "11"; run.QuotaExceeded() != want || run.Ended() != want {
			t.Errorf("%s rounds: outgrown %t, ended %t", rounds, run.QuotaExceeded(), run.Ended())
		}
		run.Close()
	}
}
