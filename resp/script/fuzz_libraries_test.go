package script

import (
	"fmt"
	"runtime/metrics"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/internal/lua"
)

// allocated is how many bytes the process has allocated so far.
func allocated() int {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return int(sample[0].Value.Uint64())
}

// evalOnce runs a script with a quota and a timeout, and returns its reply.
func evalOnce(t *testing.T, e *Engine, text string, quick int, timeout time.Duration) string {
	t.Helper()
	s, err := Compile(text)
	if err != nil {
		t.Fatal(err)
	}
	run := e.Start()
	defer run.Close()
	defer time.AfterFunc(timeout, func() { run.Stop("timeout") }).Stop()
	return string(run.Eval(s, &Call{Proto: 2, Quota: quick, Host: fixedHost{[]byte("$1\r\nr\r\n")}}, nil))
}

// libraryFunctions are the names of all functions that scripts have.
func libraryFunctions() (names []string) {
	for name, v := range NewEngine(capped).newInterp().state.Globals.All {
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

// smallPrelude is prelude scaled down so that an input takes microseconds: many expands to 4 MB.
const smallPrelude = `local big, cycle, wide, last = string.rep("x", 2^14), {}, {}
local many = {big, big, big, big, big, big, big, big}
for i = 9, 256 do many[i] = big end
cycle[1], cycle.again = cycle, cycle
for i = 1, 16 do wide = {wide, wide, big} end
`

// FuzzLibraries calls library functions with drawn arguments, under a small quota. None may panic, overflow the stack,
// outlast a Stop, or allocate much more than is counted.
func FuzzLibraries(f *testing.F) {
	const quota, maxVal = 64 << 10, 2 << 20
	names := libraryFunctions()
	values := []string{
		"big", "many", "cycle", "wide", "unpack(many)", "text", "text:rep(256)", "text:rep(2^11)", "last",
		"nil", "true", "0", "1", "-1", "256", "2e9", "-2e9", "2^53", "0/0",
		"function() return big end", "{}", "'.+'",
	}
	for i := range names {
		f.Add([]byte{byte(i), 0, 21, 6, byte(i), 1, 15, 4}, "%0")
	}
	e := NewEngine(capped)
	e.Start().Close()
	f.Fuzz(func(t *testing.T, calls []byte, text string) {
		var b strings.Builder
		b.WriteString(smallPrelude + "local text = '")
		for _, c := range []byte(text[:min(len(text), 16)]) {
			fmt.Fprintf(&b, `\%03d`, c)
		}
		b.WriteString("'\n")
		for call := range slices.Chunk(calls[:min(len(calls), 16)], 4) {
			b.WriteString("last = select(2, pcall(" + names[int(call[0])%len(names)])
			for _, value := range call[1:] {
				b.WriteString(", " + values[int(value)%len(values)])
			}
			b.WriteString("))\n")
		}
		b.WriteString("return last")
		before := allocated()
		reply := evalOnce(t, e, b.String(), quota, 2*time.Millisecond)
		if n := allocated() - before; n > maxVal {
			t.Errorf("%s\n%.200q after %d KB", b.String(), reply, n>>10)
		}
	})
}
