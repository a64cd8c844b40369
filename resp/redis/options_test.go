package redis

import (
	"testing"

	"github.com/kindredkv/kindred/resp/command"
)

// TestOptionsOfRedis74 covers the options that Redis 7.4 added.
func TestOptionsOfRedis74(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.expect(t, s,
		"hset h f v", "1",
		"hscan h 0 novalues", "[0 [f]]",
		"hscan h 0 novalues match x*", "[0 []]",
		"hscan h 0 match novalues", "[0 []]",
		"hscan h 0", "[0 [f v]]",
		"sadd s a", "1",
		"sscan s 0 novalues", "ERR NOVALUES option can only be used in HSCAN",

		"xread streams x +", "{}",
		"xadd x 1-1 f old", "1-1",
		"xadd x 2-0 f new", "2-0",
		"xread streams x +", "[[x [[2-0 [f new]]]]]",
		"xread count 5 streams x +", "[[x [[2-0 [f new]]]]]",
		"xdel x 2-0", "1",
		"xread streams x +", "[[x [[1-1 [f old]]]]]",
		"xread streams s +", command.ErrWrongType,
		"xgroup create x g 0", "OK",
		"xreadgroup group g c streams x +", "ERR The + ID is meaningless in the context of XREADGROUP: you want to "+
			"read the history of this consumer by "+
			"specifying a proper ID, or use the > ID to get new messages. The + ID would just return an empty "+
			"result set.",

		"client kill maxage 100", "0",
		"client kill maxage 0", "ERR maxage should be greater than 0",
		"client kill maxage x", "ERR maxage is not an integer or out of range",
		"eval return(type(os.clock())) 0", "number",
	)
}
