package lua

import (
	"errors"
	"testing"
)

// eval runs source in a new state, and returns its first result as a string, or the error.
func eval(t testing.TB, src string) string {
	t.Helper()
	s := NewState(64 << 20)
	s.OpenLibraries()
	s.LockGlobals()
	p, err := Compile(src, "@test")
	if err != nil {
		return "error: " + err.Error()
	}
	v, err := s.Run(s.Load(p))
	if err != nil {
		return "error: " + err.Error()
	}
	return v.text()
}

// An abort in a coroutine that has not reached a line yet reports the position of its resumer.
func TestEndBeforeALine(t *testing.T) {
	s := NewState(64 << 20)
	s.OpenLibraries()
	s.Globals.SetString(s, "enter", s.NewNative("enter", func(t *Thread, args []Value) []Value {
		co := t.checkThread(args)
		co.start = &Function{native: func(t *Thread, _ []Value) []Value {
			t.End("enough")
			return nil
		}, env: s.Globals}
		_, _ = t.resume(co, nil)
		return nil
	}))
	s.LockGlobals()
	p, err := Compile("local co = coroutine.create(function() end)\nenter(co)", "@test")
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.Run(s.Load(p))
	var stopped *Stopped
	if !errors.As(err, &stopped) || stopped.Source != "@test" || stopped.Line != 2 {
		t.Errorf("%#v", err)
	}
}

func TestLanguage(t *testing.T) {
	for _, c := range []struct{ src, want string }{
		{`return 1+2*3`, "7"},
		{`return "010"+1`, "11"},
		{`local n="3" local s=0 for i=1,n do s=s+i end return s`, "6"},
		{`local t={} for i=1,10 do t[#t+1]=i*i end return #t..","..t[10]`, "10,100"},
		{`local function fib(n) if n<2 then return n end return fib(n-1)+fib(n-2) end return fib(20)`, "6765"},
		{`local t={a=1,b={c=2}} t.b.c=t.b.c+1 return t.b.c`, "3"},
		{`local a,b,c=(function(...) return select("#",...),... end)(1,nil,3) return a..tostring(b)..tostring(c)`,
			"31nil"},
		{`local s=0 for k,v in pairs({10,20,x=30}) do s=s+v end return s`, "60"},
		{`local s="" for i,v in ipairs({"a","b",nil,"c"}) do s=s..i..v end return s`, "1a2b"},
		{`local fs={} for i=1,3 do fs[i]=function() i=i+1 return i end end return fs[1]()+fs[1]()+fs[3]()`, "9"},
		{`local x=1 do local x=2 end return x`, "1"},
		{`local i=0 repeat local j=i i=i+1 until j>=4 return i`, "5"},
		{`local i=0 while true do i=i+1 if i>7 then break end end return i`, "8"},
		{`return 1 and 2 or 3`, "2"},
		{`return nil and 2 or 3`, "3"},
		{`local a=false local b=a or "x" return b`, "x"},
		{`local x=5 x=x>3 and x or 0 return x`, "5"},
		{`return not (1==1.0)`, "false"},
		{`return ("x"):rep(3).."|"..("%d"):format(3.7)`, "xxx|3"},
		{`local t=setmetatable({},{__index=function(t,k) return k.."!" end}) return t.foo`, "foo!"},
		{`local t=setmetatable({},{__add=function(a,b) return 42 end}) return t+1`, "42"},
		{`local ok,e=pcall(function() error("x") end) return e`, "test:1: x"},
		{`local co=coroutine.wrap(function(a) local b=coroutine.yield(a+1) return b*2 end) return co(1)+co(10)`, "22"},
		{`local a={} a.x,a.y=1,2 a.x,a.y=a.y,a.x return a.x..a.y`, "21"},
		{`local x,y=1,2 x,y=y,x return x..y`, "21"},
		{`local function f(...) local t={...} return #t end return f(1,2,3)`, "3"},
		{`local t={f=function(self,x) return self.v+x end,v=3} return t:f(4)`, "7"},
		{`return 2^10`, "1024"},
		{`return -2^2`, "-4"},
		{`return 7%3 ..":"..-7%3 ..":"..7%-3`, "1:2:-2"},
		{`local x return x.y`, "error: test:1: attempt to index local 'x' (a nil value)"},
		{`foo()`, "error: test:1: attempt to call global 'foo' (a nil value)"},
		{`return ("a,b,c"):gsub(",", ";")`, "a;b;c"},
		{`return string.find("hello world","o w")`, "5"},
		{`return string.match("key=val","(%w+)=(%w+)")`, "key"},
		{`local s="" for w in string.gmatch("one two"," ?(%a+)") do s=s..w.."." end return s`, "one.two."},
		{`local function f(n) if n==0 then return "done" end return f(n-1) end return f(1000000)`, "done"},
		{`local t={5,3,1,4} table.sort(t) return table.concat(t,",")`, "1,3,4,5"},
		{`local t={5,3,1,4} table.sort(t,function(a,b) return a>b end) return table.concat(t,",")`, "5,4,3,1"},
		{`local function outer() local n=0 return function() n=n+1 return n end end local a,b=outer(),outer() a() ` +
			`a() return a()..b()`, "31"},
		{`return #{1,2,nil,4}`, "4"},
		{`return #{n=1,2,3}`, "2"},
		{`return (select(2,"a","b","c"))`, "b"},
		{`local function f(...) return arg.n end return f(1,2,3)`, "3"},
		{`local function f(...) local a=... return a end return f(7)`, "7"},
		{`local t={} t[1e8]=1 t[3]=2 return t[1e8]+t[3]`, "3"},
	} {
		if got := eval(t, c.src); got != c.want {
			t.Errorf("%s\n got %s\nwant %s", c.src, got, c.want)
		}
	}
}
