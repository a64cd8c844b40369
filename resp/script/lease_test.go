package script

import (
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
