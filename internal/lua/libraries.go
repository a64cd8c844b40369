package lua

import (
	"math"
	"math/rand/v2"
)

const pi = math.Pi

var huge = math.Inf(1)

func of1(f func(float64) float64) Native {
	return func(t *Thread, args []Value) []Value { return t.Return(Number(f(t.CheckNumber(args, 0)))) }
}

func of2(f func(x, y float64) float64) Native {
	return func(t *Thread, args []Value) []Value {
		return t.Return(Number(f(t.CheckNumber(args, 0), t.CheckNumber(args, 1))))
	}
}

// extreme returns a function that picks the argument that sorts first under before.
func extreme(before func(x, y float64) bool) Native {
	return func(t *Thread, args []Value) []Value {
		best := t.CheckNumber(args, 0)
		for i := 1; i < len(args); i++ {
			if f := t.CheckNumber(args, i); before(f, best) {
				best = f
			}
		}
		return t.Return(Number(best))
	}
}

var mathFunctions = Functions{
	"abs": of1(math.Abs), "acos": of1(math.Acos), "asin": of1(math.Asin), "atan": of1(math.Atan),
	"atan2": of2(math.Atan2),
	"ceil":  of1(math.Ceil), "cos": of1(math.Cos), "cosh": of1(math.Cosh), "exp": of1(math.Exp),
	"floor": of1(math.Floor),
	"fmod":  of2(math.Mod), "mod": of2(math.Mod), "log": of1(math.Log), "log10": of1(log10), "pow": of2(power),
	"sin": of1(math.Sin), "sinh": of1(math.Sinh), "sqrt": of1(math.Sqrt), "tan": of1(math.Tan), "tanh": of1(math.Tanh),
	"deg": of1(func(x float64) float64 { return x / (pi / 180) }),
	"rad": of1(func(x float64) float64 { return x * (pi / 180) }),
	"max": extreme(func(x, y float64) bool { return x > y }),
	"min": extreme(func(x, y float64) bool { return x < y }),
	"ldexp": func(t *Thread, args []Value) []Value {
		return t.Return(Number(math.Ldexp(t.CheckNumber(args, 0), t.CheckInt(args, 1))))
	},
	"frexp": func(t *Thread, args []Value) []Value {
		f, exponent := math.Frexp(t.CheckNumber(args, 0))
		return t.Return2(Number(f), Int(exponent))
	},
	"modf": func(t *Thread, args []Value) []Value {
		f := t.CheckNumber(args, 0)
		if math.IsInf(f, 0) {
			return t.Return2(Number(f), Number(math.Copysign(0, f)))
		}
		whole := math.Trunc(f)
		return t.Return2(Number(whole), Number(math.Copysign(f-whole, f)))
	},
	"random": func(t *Thread, args []Value) []Value {
		r := t.State.random()
		low, high := 1, 0
		switch len(args) {
		case 0:
			return t.Return(Number(r))
		case 1:
			high = t.CheckInt(args, 0)
		case 2:
			low, high = t.CheckInt(args, 0), t.CheckInt(args, 1)
		default:
			t.Errorf("wrong number of arguments")
		}
		if low > high {
			t.ArgError(len(args)-1, "interval is empty")
		}
		return t.Return(Number(math.Floor(r*float64(high-low+1)) + float64(low)))
	},
	"randomseed": func(t *Thread, args []Value) []Value {
		t.State.seed(uint64(uint32(t.CheckInt(args, 0))))
		return nil
	},
}

// seed seeds the generator like POSIX srand48, as Redis's math.randomseed does.
func (s *State) seed(n uint64) { s.randomState = n<<16 | 0x330e }

// SetSeed determines the numbers of math.random until Renew or math.randomseed. 0 leaves them to chance.
func (s *State) SetSeed(seed uint64) {
	s.generator.Seed(seed, 0)
	s.hasSeed = seed != 0
}

// random returns a number in [0, 1). After math.randomseed it is from the sequence of POSIX lrand48, whose seeds are
// too few to tell runs apart: ids made of several numbers would repeat after some 80,000 scripts.
func (s *State) random() float64 {
	if s.randomState == 0 {
		if !s.hasSeed {
			s.SetSeed(rand.Uint64())
		}
		return float64(s.generator.Uint64()%math.MaxInt32) / math.MaxInt32
	}
	s.randomState = (s.randomState*0x5deece66d + 0xb) & (1<<48 - 1)
	return float64(s.randomState>>17%math.MaxInt32) / math.MaxInt32
}

// parseBase parses an optionally signed integer in the given base, as C's strtoul does.
func parseBase(s string, base uint64) (float64, bool) {
	negative := false
	if s != "" && (s[0] == '-' || s[0] == '+') {
		negative, s = s[0] == '-', s[1:]
	}
	if base == 16 && len(s) > 2 && s[0] == '0' && s[1]|0x20 == 'x' {
		s = s[2:]
	}
	n := uint64(0)
	for i := range len(s) {
		d := uint64(99)
		switch c := s[i]; {
		case isDigit(c):
			d = uint64(c - '0')
		case isLetter(c):
			d = uint64(c|0x20-'a') + 10
		}
		if d >= base {
			return 0, false
		}
		if n > (math.MaxUint64-d)/base {
			return math.MaxUint64, s != ""
		}
		n = n*base + d
	}
	if negative {
		n = -n
	}
	return float64(n), s != ""
}

var coroutineFunctions = Functions{
	"create": func(t *Thread, args []Value) []Value { return t.Return(t.create(args).value()) },
	"wrap": func(t *Thread, args []Value) []Value {
		co := t.create(args)
		return t.Return(t.State.NewNative("wrap", func(t *Thread, args []Value) []Value {
			results, err := t.resume(co, args)
			if err != nil {
				v := err.(Error).Value
				if s, ok := v.AsString(); ok {
					v = t.NewString(t.where(1) + s)
				}
				t.Throw(v)
			}
			return results
		}, co.value()))
	},
	"resume": func(t *Thread, args []Value) []Value {
		results, err := t.resume(t.checkThread(args), args[1:])
		if err != nil {
			return t.Return2(False, err.(Error).Value)
		}
		return t.prepend(True, results)
	},
	"running": func(t *Thread, _ []Value) []Value {
		if t == t.State.main {
			return t.Return(Nil)
		}
		return t.Return(t.value())
	},
	"status": func(t *Thread, args []Value) []Value { return t.Return(String(t.status(t.checkThread(args)))) },
	"yield":  func(t *Thread, args []Value) []Value { return t.yield(args) },
}

func (t *Thread) create(args []Value) *Thread {
	if f := arg(args, 0).AsFunction(); f == nil || f.native != nil {
		t.ArgError(0, "Lua function expected")
	}
	co := t.State.newThread(firstStack)
	co.start = args[0].function()
	return co
}

func (t *Thread) checkThread(args []Value) *Thread {
	if arg(args, 0).Kind() != KindThread {
		t.ArgError(0, "coroutine expected")
	}
	return args[0].thread()
}
