package model

import (
	"strings"
	"testing"
	"time"
)

// TestCheck checks fixed histories, written as commands with their replies.
func TestCheck(t *testing.T) {
	for _, c := range []struct{ name, history, wrong string }{
		{"as it should be", "set K 40 => OK; del K => 1; incr K => 1; get K => 1", ""},
		{"a SET that runs again behind what follows it", "set K 40 => OK; del K => 1; incr K => 1; get K => 41",
			"command 4: get K → 41, where Redis says 1"},
		{"a member that comes back", "sadd K a => 1; spop K => a; exists K => 1", "command 3"},
		{"a push that is lost", "rpush K old => 1; del K => 1; rpush K new => 1; lrange K 0 -1 => []", "command 4"},
		{"an APPEND that is lost", "set K ab => OK; append K c => 3; get K => ab", "command 3"},
		{"the reply of a second run", "set K 1 => OK; del K => 0", "command 2: del K → 0, where Redis says 1"},
		{"that of a HDEL", "hset K a 1 b 2 => 2; hdel K a => 0", "command 2"},
		{"that of a PERSIST", "setex K 100000 1 => OK; persist K => 0", "command 2"},
		{"that of a ZREM", "zadd K 1 a => 1; zrem K a => 0", "command 2"},
		{"a member that was not there", "sadd K a b => 2; spop K => c",
			"command 2: spop K → c, where Redis says one of a, b"},
		{"refused, and not done", "set K 1 => (error) CLUSTERDOWN no; get K => (nil)", ""},
		{"refused, and done", "set K 1 => (error) CLUSTERDOWN no; get K => 1", "command 2"},
		{"in doubt, and done later", "set K 1 => (error) NOQUORUM no; get K => (nil); get K => 1", ""},
		{"in doubt, and done twice", "incr K => 1; incr K => (error) NOQUORUM no; get K => 1; get K => 3",
			"command 4: get K → 3, where Redis says 1 or 2"},
		{"some member taken in doubt",
			"sadd K a b => 2; spop K => (error) NOQUORUM no; smembers K => [b]; smembers K => [a]", ""},
		{"both members taken in doubt", "sadd K a b => 2; spop K => (error) NOQUORUM no; smembers K => []",
			"command 3"},
		{"an error of Redis", "rename K L => (error) ERR no such key; lset K 0 a => (error) ERR no such key", ""},
		{"an error that is none of Redis", "get K => (error) ERR internal error", "command 1"},
		{"the order of members means nothing",
			"sadd K a b => 2; smembers K => [b a]; hset L a 1 b 2 => 2; hgetall L => [b 2 a 1]", ""},
		{"a deadline that passes",
			"psetex K 3000 1 => OK; get K => 1; get K => 1; get K => (nil); get K => (nil); get K => (nil)", ""},
		{"a deadline that is lost", "psetex K 1500 1 => OK; get K => 1; strlen K => 1", "command 3"},
	} {
		var ops []Op
		for i, line := range strings.Split(c.history, "; ") {
			command, reply, _ := strings.Cut(line, " => ")
			at := time.Duration(i) * time.Second
			ops = append(ops, Op{
				Args: strings.Fields(command), From: at, To: at + time.Millisecond, Reply: reply,
				Outcome: OutcomeOf(reply),
			})
		}
		if wrong := Check(ops); !strings.HasPrefix(wrong, c.wrong) || (wrong == "") != (c.wrong == "") {
			t.Errorf("%s: %q, want %q", c.name, wrong, c.wrong)
		}
	}
}
