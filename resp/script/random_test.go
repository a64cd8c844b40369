package script

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// values draws random values as texts of Lua and of JSON.
type values struct{ *rand.Rand }

func (r values) pick(choices ...string) string { return choices[r.IntN(len(choices))] }

func (r values) number() string {
	switch r.IntN(5) {
	case 0:
		return fmt.Sprint(r.IntN(300) - 150)
	case 1:
		return fmt.Sprint(int64(1)<<r.IntN(62) + int64(r.IntN(3)) - 1)
	case 2:
		return fmt.Sprint(-(int64(1) << r.IntN(62)) + int64(r.IntN(3)) - 1)
	case 3:
		return fmt.Sprint(math.Round(r.Float64()*1e4) / 100)
	}
	return fmt.Sprint(r.NormFloat64() * math.Pow(10, float64(r.IntN(40)-20)))
}

// text is a string's content, where both languages write it alike.
func (r values) text() string {
	return strings.Repeat(r.pick("", "a", "é", "xy z", "k1", "0", " "), r.IntN(40))
}

func (r values) lua(depth int) string {
	switch n := r.IntN(8); {
	case n < 2:
		return r.number()
	case n < 4:
		return `"` + r.text() + r.pick("", `\n`, `\"`, `\0`, `\200`, "/") + `"`
	case n == 4 || depth == 0:
		return r.pick("true", "false", "cjson.null")
	}
	var items []string
	for range r.IntN(12) {
		v := r.lua(depth - 1)
		switch r.IntN(6) {
		case 0:
			v = r.pick("a", "b", "name", "x1", "long_name_of_a_field") + "=" + v
		case 1:
			v = fmt.Sprintf("[%d]=%s", r.IntN(15), v)
		}
		items = append(items, v)
	}
	return "{" + strings.Join(items, ",") + "}"
}

func (r values) json(depth int) string {
	switch n := r.IntN(8); {
	case n < 2:
		return r.number()
	case n < 4:
		return `"` + r.text() + r.pick("", `\n`, `\"`, `\u00e9`, `\ud83d\ude00`, `\/`) + `"`
	case n == 4 || depth == 0:
		return r.pick("true", "false", "null")
	}
	open, closing := "[", "]"
	key := func() string { return "" }
	if r.IntN(2) == 0 {
		open, closing = "{", "}"
		key = func() string { return `"` + r.text() + r.pick("a", "b", "7") + `":` }
	}
	var items []string
	for range r.IntN(12) {
		items = append(items, key()+r.json(depth-1))
	}
	return open + strings.Join(items, r.pick(",", " , ")) + closing
}

// script draws a script that puts random values through the libraries.
func (r values) script() string {
	switch r.IntN(7) {
	case 0:
		return "return cjson.encode(" + r.lua(4) + ")"
	case 1:
		return "return cmsgpack.pack(" + r.lua(4) + ")"
	case 2:
		return "return {cmsgpack.unpack(cmsgpack.pack(" + r.lua(3) + "," + r.lua(2) + "))}"
	case 3:
		return "return cjson.encode(cjson.decode('" + strings.ReplaceAll(r.json(4), `\`, `\\`) + "'))"
	case 4:
		text := r.json(4)
		cut := r.IntN(len(text) + 1) // most are wrong from there on
		return "return {cjson.decode('" + strings.ReplaceAll(text[:cut]+r.pick("", "x", ",", "}", "1")+text[cut:],
			`\`, `\\`) + "')}"
	case 5:
		return fmt.Sprintf("return tostring(%s)..(%s)..string.format('%%.3f %%d %%g',%s,%s,%s)",
			r.number(), r.number(), r.number(), r.number(), r.number())
	}
	format := r.pick("", "<", ">") + r.pick("", "!4", "!8", "!")
	var args []string
	for range 1 + r.IntN(6) {
		format += r.pick("b", "B", "h", "H", "i", "I", "l", "L", "f", "d", "i3", "I5", "i8", "x")
		args = append(args, fmt.Sprint(r.IntN(1<<20)-1<<19))
	}
	return fmt.Sprintf("local s=struct.pack('%s',%s) return {s,struct.size('%s'),struct.unpack('%s',s)}",
		format, strings.Join(args, ","), format, format)
}

// TestLibrariesBehaveLikeRedis puts random values through cjson, cmsgpack and struct, here and in redis-server.
func TestLibrariesBehaveLikeRedis(t *testing.T) {
	const scripts = 5_000
	theirs := startRedis(t)
	engine := NewEngine(256 << 20)
	seed := testkit.Seed
	r := values{rand.New(rand.NewPCG(seed, 0))}
	for range scripts {
		text := r.script()
		want := theirs.do([]byte("eval"), []byte(text), []byte("0"))
		if got := evaluate(engine, text, nil, 2); string(got) != string(want) {
			at := 0
			for at < min(len(got), len(want)) && got[at] == want[at] {
				at++
			}
			at = max(0, at-40)
			t.Fatalf("seed %d: %s\nfrom %d on\nours   %.200q\ntheirs %.200q", seed, text, at, got[at:], want[at:])
		}
	}
}
