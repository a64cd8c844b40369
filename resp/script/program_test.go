package script

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// programs generates random programs. They terminate: loops are bounded, and functions call only earlier ones.
type programs struct {
	values
	b         strings.Builder
	locals    []string // in scope
	functions int
	made      int
	loops     int
	inside    int // number of enclosing functions
}

func (p *programs) line(format string, args ...any) { fmt.Fprintf(&p.b, format+"\n", args...) }

func (p *programs) local() string { return p.locals[p.IntN(len(p.locals))] }

// expr is an expression. Most are numbers, but not all: errors are compared, too.
func (p *programs) expr(depth int) string {
	if depth <= 0 {
		return p.pick(p.local(), p.local(), p.local(), fmt.Sprint(p.IntN(10)),
			"2.5", `"7"`, "nil", "true", "T.x", "T[2]", "#T")
	}
	l, r := p.expr(depth-1), p.expr(depth-p.IntN(3)-1)
	kind := p.IntN(15)
	if p.IntN(200) > 0 && (kind <= 4 || kind >= 7 && kind <= 8) { // N makes numbers of all
		l, r = "N("+l+")", "N("+r+")"
	}
	switch kind {
	case 0, 1, 2, 3:
		return "(" + l + p.pick("+", "-", "*", "+", "-", "%") + r + ")"
	case 4:
		return "(" + l + p.pick("<", "<=", ">", ">=", "==", "~=") + r + ")"
	case 5, 6:
		return "(" + l + p.pick(" and ", " or ") + r + ")"
	case 7:
		return "(" + l + ".." + r + "..N(" + p.expr(0) + "))"
	case 8:
		return p.pick("not ", "- ") + l
	case 9:
		if p.functions > 0 {
			return fmt.Sprintf("f%d(%s,%s)", p.IntN(p.functions), l, r)
		}
	case 10:
		return fmt.Sprintf("({%s,%s,x=%s})%s", l, r, p.expr(0), p.pick("[1]", "[2]", ".x", ".y"))
	case 11:
		return fmt.Sprintf("select(%d,%s,%s)", 1+p.IntN(3), l, r)
	case 12:
		return fmt.Sprintf("(function(...) %s=%s return ... end)(%s)", p.local(), p.expr(0), l)
	}
	return l
}

func (p *programs) body(depth int) {
	scope := len(p.locals)
	for range 1 + p.IntN(4) {
		p.statement(depth)
	}
	p.locals = p.locals[:scope]
}

func (p *programs) statement(depth int) {
	kind := p.IntN(14)
	if depth <= 0 {
		kind = p.IntN(7)
	}
	switch kind {
	case 0, 1:
		p.made++
		name := fmt.Sprintf("v%d", p.made)
		p.line("local %s = %s", name, p.expr(2))
		p.locals = append(p.locals, name)
	case 2, 3:
		p.line("%s = %s", p.local(), p.expr(2))
	case 4:
		p.line("%s, %s = %s, %s", p.local(), p.local(), p.expr(1), p.expr(1))
	case 5:
		p.line("T%s = %s", p.pick("[1]", "[2]", ".x", "[#T+1]", ".y", "[N("+p.local()+")]"), p.expr(1))
	case 6:
		p.line("out(%s, %s)", p.expr(1), p.expr(1))
	case 7:
		p.line("if %s then", p.expr(2))
		p.body(depth - 1)
		if p.IntN(2) == 0 {
			p.line("elseif %s then", p.expr(1))
			p.body(depth - 1)
		}
		p.line("else")
		p.body(depth - 1)
		p.line("end")
	case 8, 9:
		p.made++
		name := fmt.Sprintf("i%d", p.made)
		p.line("for %s = %d, %d%s do", name, p.IntN(3), p.IntN(6), p.pick("", "", ", 2", ", -1"))
		p.loop(depth, name)
		p.line("end")
	case 10:
		p.made++
		k, v := fmt.Sprintf("k%d", p.made), fmt.Sprintf("w%d", p.made)
		p.line("for %s, %s in %s({%s, %s, x = %s}) do",
			k, v, p.pick("pairs", "ipairs"), p.expr(1), p.expr(1), p.expr(0))
		p.loop(depth, k, v)
		p.line("end")
	case 11:
		p.made++
		name := fmt.Sprintf("n%d", p.made)
		p.line("local %s = 0 repeat %s = %s + 1", name, name, name)
		p.loop(depth)
		p.line("until %s > %d or %s", name, p.IntN(4), p.expr(1))
	case 12:
		p.line("do local ok, e = pcall(function()")
		p.body(depth - 1)
		p.line("end) out(ok, e) end")
	case 13:
		if p.inside > 0 || p.loops > 0 {
			return
		}
		p.inside++
		name := p.functions
		p.line("local function f%d(a, b)", name)
		scope := len(p.locals)
		p.locals = append(p.locals, "a", "b")
		p.body(depth - 1)
		p.line("return %s end", p.expr(2))
		p.locals = p.locals[:scope]
		p.inside--
	}
}

func (p *programs) loop(depth int, vars ...string) {
	scope := len(p.locals)
	p.locals = append(p.locals, vars...)
	p.loops++
	p.body(depth - 1)
	if p.IntN(4) == 0 {
		p.line("if %s then break end", p.expr(1))
	}
	p.loops--
	p.locals = p.locals[:scope]
}

func (p *programs) program() string {
	p.b.Reset()
	p.locals, p.functions = []string{"a", "b", "c"}, 0
	p.line(`local a, b, c, T, n, r = 1, 2, "3", {4, 5, x = 6}, 0, {}`)
	p.line(`local function N(v) return tonumber(v) or 3 end`)
	p.line(`local function out(...) for i = 1, select("#", ...) do local v = select(i, ...)`)
	p.line(`if #r < 500 then r[#r+1] = type(v) == "table" and "table" or tostring(v) end end end`)
	for range 6 {
		p.statement(3)
		if strings.Contains(p.b.String(), fmt.Sprintf("function f%d(", p.functions)) {
			p.functions++
		}
	}
	p.line(`out(a, b, c, #T, T.x, T[1]) return r`)
	return p.b.String()
}

// TestProgramsBehaveLikeRedis runs random programs here and in redis-server, and compares what they put out.
func TestProgramsBehaveLikeRedis(t *testing.T) {
	const count = 2_000
	theirs := startRedis(t)
	engine := NewEngine(256 << 20)
	seed := testkit.Seed
	p := &programs{values: values{rand.New(rand.NewPCG(seed, 0))}}
	fine := 0
	for range count {
		text := p.program()
		want := theirs.do([]byte("eval"), []byte(text), []byte("0"))
		got := evaluate(engine, text, nil, 2)
		if string(got) != string(want) {
			t.Fatalf("seed %d:\n%s\nours   %.1000q\ntheirs %.1000q", seed, text, got, want)
		}
		if want[0] == '*' {
			fine++
		}
	}
	if fine < count/2 {
		t.Errorf("of %d programs only %d went to their end", count, fine)
	}
}

// Random programs behave the same under the debugger, whatever commands it gets at each line.
func TestProgramsUnderTheDebugger(t *testing.T) {
	engine := NewEngine(256 << 20)
	p := &programs{values: values{rand.New(rand.NewPCG(testkit.Seed, 1))}}
	for range 200 {
		text := p.program()
		s, err := Compile(text)
		if err != nil {
			continue
		}
		run := engine.Start()
		_, got := run.Debug(s, &Call{Proto: 2}, func([]string) [][]byte {
			return bytes.Fields([]byte(p.pick("s", "s", "s", "p", "p a", "t", "e {1}", "l", "b 7 -7 9", "m 0")))
		})
		run.Close()
		if want := evaluate(engine, text, nil, 2); string(got) != string(want) {
			t.Fatalf("%s\ngot  %.1000q\nwant %.1000q", text, got, want)
		}
	}
}
