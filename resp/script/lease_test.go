package script

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"time"
)

// Concurrent callers of a stateful library lose no committed change, and uncommitted leases leave no trace.
func TestLeases(t *testing.T) {
	e, call := NewEngine(limited), func() *Call { return &Call{Proto: 2, Host: fixedHost{}} }
	first := e.Start()
	l, err := first.Load(`#!lua name=lib
local n, list = 0, {{}}
redis.register_function('count', function() n = n + 1 table.insert(list[#list], n) list[#list + 1] = {} return n end)
redis.register_function('look', function() return {n, #list, #list[#list]} end)`, fixedHost{})
	if err != nil {
		t.Fatal(err)
	}
	first.Function(l, "look", call(), nil)
	if first.MustRepeat() || l.Stateful() {
		t.Error("a function that only reads has made its library stateful")
	}
	first.Function(l, "count", call(), nil)
	if !first.MustRepeat() || !l.Stateful() {
		t.Error("a function has changed a variable unnoticed")
	}
	first.Close()
	leased := func(name string, commit bool) string {
		lease := e.Lease(l, time.Minute)
		defer lease.End(commit)
		run := lease.Start()
		defer run.Close()
		return string(run.Function(l, name, call(), nil))
	}
	var callers sync.WaitGroup
	for range 4 {
		callers.Go(func() {
			for i := range 200 {
				leased("count", i%2 == 0)
			}
		})
	}
	callers.Wait()
	if got, want := leased("look", true), "*3\r\n:400\r\n:401\r\n:0\r\n"; got != want {
		t.Errorf("the variables are %q, want %q", got, want)
	}
}

// cacheLibrary has a table that its functions change in all ways. Its keys are numbers and strings, its values tables.
const cacheLibrary = `#!lua name=cache
local t = {}
local changes = {
	function(n) t['k' .. n] = {n} end,
	function(n) t['k' .. n] = nil end,
	function(n) t[n] = {n} end,
	function(n) table.insert(t, {n}) end,
	function(n) table.remove(t) end,
	function(n) local v = t['k' .. n] or t[n] if v then v[1] = v[1] + 1 end end,
}
redis.register_function('change', function(_, args)
	for i = 1, #args, 2 do changes[args[i] + 1](args[i + 1] + 0) end
end)
redis.register_function('show', function()
	local all = {#t}
	for k, v in pairs(t) do all[#all + 1] = k .. '=' .. v[1] end
	return table.concat(all, ' ')
end)`

// leasedCache loads cacheLibrary, and returns a function that calls it in a lease.
func leasedCache(t *testing.T) func(name string, commit bool, args ...int) string {
	t.Helper()
	e := NewEngine(256 << 20)
	first := e.Start()
	defer first.Close()
	l, err := first.Load(cacheLibrary, fixedHost{})
	if err != nil {
		t.Fatal(err)
	}
	return func(name string, commit bool, args ...int) string {
		lease := e.Lease(l, time.Minute)
		defer lease.End(commit)
		run := lease.Start()
		defer run.Close()
		call := &Call{Proto: 2, Host: fixedHost{}}
		for _, arg := range args {
			call.Args = append(call.Args, fmt.Append(nil, arg))
		}
		reply := string(run.Function(l, name, call, nil))
		if reply[0] != '$' {
			t.Fatalf("%s %v: %s", name, args, reply)
		}
		return reply
	}
}

// A library with discarded calls ends as one that never ran them, down to the order of pairs.
func TestDiscardedCallsLeaveNoTraceInATable(t *testing.T) {
	with, without := leasedCache(t), leasedCache(t)
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 3000 {
		var args []int
		for range 1 << random.IntN(6) {
			args = append(args, random.IntN(6), 1+random.IntN(1+round/3))
		}
		commit := random.IntN(3) == 0
		with("change", commit, args...)
		if commit {
			without("change", true, args...)
		}
		if round%20 == 0 && with("show", true) != without("show", true) {
			t.Fatalf("round %d: the table is\n%s\nwant\n%s", round, with("show", true), without("show", true))
		}
	}
}

func TestACallDoesNotCopyALargeTable(t *testing.T) {
	call := leasedCache(t)
	const entries, calls = 20_000, 200
	var args []int
	for n := range entries {
		args = append(args, 0, n, 3, n)
	}
	call("change", true, args...)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for n := range calls {
		call("change", true, 0, entries+n, 3, n)
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / calls; each > entries {
		t.Errorf("a call that adds two entries allocates %d bytes", each)
	}
}

func TestAScriptLeavesALibraryStateless(t *testing.T) {
	e := NewEngine(limited)
	r := e.Start()
	l, err := r.Load("#!lua name=lib\nredis.register_function('one', function() return 1 end)", fixedHost{})
	if err != nil {
		t.Fatal(err)
	}
	r.Close()
	for range 3 {
		run(t, e, "return KEYS[1]")
		r = e.Start()
		r.Function(l, "one", &Call{Proto: 2, Host: fixedHost{}}, nil)
		r.Close()
	}
	if l.Stateful() {
		t.Error("the library counts as stateful")
	}
}
