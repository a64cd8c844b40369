package redis

import (
	"reflect"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// oddArguments are malformed or unusual commands. They run in order, after oddKeys.
var oddArguments = map[string][]string{
	"ranges of bits": {
		"bitcount nothing x 1", "bitcount nothing 0 1 nope", "bitcount l x 1",
		"bitcount a -1 -2 nope", "bitcount a 0 x nope", "bitcount a -9 -10", "bitcount a x 1 bit more",
		"bitpos nothing 1 x", "bitpos nothing 0 0 1 nope", "bitpos l 1 x", "bitpos a 1 0 x nope", "bitpos a 1 x 0 nope",
		"bitpos l 1 0 1 bit more",
	},
	"counts of read entries": {
		"xgroup create x g $ mkstream entriesread 5", "xinfo groups x", "xadd x 1 f v", "xinfo groups x",
		"xgroup setid x g $ entriesread 9999", "xinfo groups x",
	},
	"long pauses": {
		"client pause 10000000000000 write", "client unpause", "client pause 9223372036854775807 write",
	},
	"deadlines of fields": {
		"hexpire h 100 nx nx fields 1 f", "hexpire h 200 xx fields 1 f xx", "hexpire h 100 fields 1 f gt gt",
		"hexpire h 100 nx xx fields 1 f", "hexpire h 100 gt fields 1 f lt", "hexpire h 100 nx xx nope",
		"hexpire h 100 nx nx nx", "hexpire h 100 nx xx nx", "hexpire h 100 nx fields 1", "hexpire h 100 fields 2 f",
		"hexpire h 100 fields 1 f g", "hexpire h 100 fields 1 f fields", "hexpire h 100 fields 2147483648 f",
		"hexpire h 100 fields 2 f nx", "hexpire h 100 nx xx fields 0 f",
	},
}

var oddKeys = []string{"set a 10", "rpush l e", "hset h f v"}

func TestOddArgumentsAgreeWithRedis(t *testing.T) {
	for name, lines := range oddArguments {
		t.Run(name, func(t *testing.T) {
			redis, n := connectRedis(t, testkit.Redis8.Start(t)), newKeyspace(t)
			s := n.session()
			redis.doAll(batchOf(oddKeys...))
			n.run(s, oddKeys...)
			for _, line := range lines {
				batch := batchOf(line)
				if theirs, ours := redis.do(batch[0]...), n.reply(t, s, batch); !reflect.DeepEqual(ours, theirs) {
					t.Errorf("%q:\nours   %#v\ntheirs %#v", line, ours, theirs)
				}
			}
		})
	}
}
