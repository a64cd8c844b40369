package redis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/command"
)

func (g *generator) bit() string {
	if g.rng.IntN(10) == 0 { // in a long string
		return fmt.Sprint(g.rng.IntN(100_000))
	}
	return g.pick(fmt.Sprint(g.rng.IntN(70)), fmt.Sprint(g.rng.IntN(2000)),
		"0", "7", "8", "-1", "x", "", "4294967296", "1 ")
}

func (g *generator) bitValue() string { return g.pick("0", "1", "1", "2", "-1", "x") }

func (g *generator) bitRange() []string {
	end := func() string { return g.pick(fmt.Sprint(g.rng.IntN(60)-30), fmt.Sprint(g.rng.IntN(60)-30), g.int()) }
	return []string{end(), end(), g.pick("bit", "byte", "BIT", "BIT", "nope"), "more"}[:g.pickInt(0, 0,
		1, 2, 2, 2, 3, 3, 3, 4)]
}

// validBitRange has one of the given lengths. Redis 7.0 looks up the key before it parses a range, so malformed ones
// are compared with Redis 8.
func (g *generator) validBitRange(lengths ...int) []string {
	end := func() string {
		if g.rng.IntN(100) == 0 {
			return g.pick("9223372036854775807", "-9223372036854775808")
		}
		return fmt.Sprint(g.rng.IntN(60) - 30)
	}
	return []string{end(), end(), g.pick("bit", "byte", "BIT", "BIT")}[:g.pickInt(lengths...)]
}

func (g *generator) bitmapWords() []string {
	k := g.key()
	switch g.rng.IntN(9) {
	case 0, 1:
		return []string{"setbit", k, g.bit(), g.bitValue()}
	case 2:
		return []string{"getbit", k, g.bit()}
	case 3, 4:
		return append([]string{"bitcount", g.pick("bits", k)}, g.validBitRange(0, 2, 2, 3, 3)...)
	case 5:
		return append([]string{"bitpos", g.pick("bits", k), g.pick("0", "1", "0", "1", "2", "x")},
			g.validBitRange(0, 1, 2, 2, 3, 3)...)
	case 6:
		out := []string{"bitop", g.pick("and", "or", "xor", "not", "nope"), g.key(), k, "bits", g.key()}
		return out[:4+g.rng.IntN(3)]
	case 7:
		return []string{
			g.pick("setrange", "setbit"), "bits", fmt.Sprint(g.rng.IntN(g.pickInt(40, 40, 10_000))),
			g.pick("1", "0", "\xff\xff", "\x00"),
		}
	default:
		return append([]string{g.pick("bitfield", "bitfield", "bitfield_ro"), k}, g.bitSteps()...)
	}
}

func (g *generator) bitSteps() (out []string) {
	for range g.rng.IntN(4) {
		kind := g.pick("u", "i", "i") + g.pick(fmt.Sprint(1+g.rng.IntN(64)), "8", "63", "64", "0", "x")
		at := g.pick("", "#") + g.bit()
		switch g.rng.IntN(4) {
		case 0:
			out = append(out, g.caseOf("get"), kind, at)
		case 1:
			// With the minimum integer, Redis's overflow check itself overflows, and it saturates to the maximum.
			out = append(out, "set", kind, at,
				strings.Replace(g.value(), "-9223372036854775808", "-4611686018427387904", 1))
		case 2:
			out = append(out, "incrby", kind, at,
				g.pick(g.value(), "9223372036854775807", "-9223372036854775808", "100"))
		default:
			out = append(out, "overflow", g.pick("wrap", "sat", "fail", "SAT", "nope"))
		}
	}
	return out
}

func TestBitmapArguments(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.expect(t, s,
		"bitcount nothing 0 1 nope", command.ErrSyntax,
		"bitpos nothing 1 x", command.ErrNotInteger,
		"setbit nothing 4294967296 1", "ERR bit offset is not an integer or out of range",
		"bitfield nothing get u8 #536870912", "ERR bit offset is not an integer or out of range",
		"bitfield nothing set u8 #536870911 255 incrby", "ERR syntax error",
	)
	n.settings.ProtoMaxBulkLen = 2
	n.expect(t, s, "setbit b 15 1", "0", "setbit b 16 1", "ERR bit offset is not an integer or out of range")
}

func TestBitCountFromAStartAgreesWithValkey(t *testing.T) {
	valkey, n := connectRedis(t, testkit.Valkey.Start(t)), newKeyspace(t)
	s := n.session()
	for _, args := range batchOf("set a foobar", "rpush l e", "bitcount a 0", "bitcount a 1", "bitcount a 1000",
		"bitcount a -1", "bitcount a -1000", "bitcount a x", "bitcount l 0", "bitcount nothing 0") {
		if theirs, ours := valkey.do(args...), n.reply(t, s, [][][]byte{args}); ours != theirs {
			t.Errorf("%s: ours %#v, theirs %#v", args, ours, theirs)
		}
	}
}

func TestBitOpAcrossSlots(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.run(s, "set a abc", "set b AB", "sadd s x")
	n.expect(t, s,
		"bitop or to a b", "3", "get to", "abc",
		"bitop and to a b nothing", "3", "get to", "\x00\x00\x00",
		"bitop not to a", "3", "bitop not to to", "3", "get to", "abc",
		"bitop xor to nothing nobody", "0", "exists to", "0",
		"bitop xor to a s", command.ErrWrongType,
		"bitop nope to a s", "ERR syntax error",
		"bitop not to a b", "ERR BITOP NOT must be called with a single source key.",
	)
}
