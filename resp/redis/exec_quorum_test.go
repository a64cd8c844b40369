package redis

import (
	"strings"
	"testing"

	"github.com/kindredkv/kindred/cluster/ring"
)

func TestTransactionMeetsTheQuorumOfEachCommand(t *testing.T) {
	for commands, want := range map[string]ring.Quorum{
		"multi; quorum w 1 -- set a 1":                        {R: 2, W: 1},
		"multi; quorum w 1 -- set a 1; set b 1":               {R: 2, W: 2},
		"multi; set b 1; quorum r 1 w 3 -- set a 1":           {R: 2, W: 3},
		"multi; quorum w 1 -- set a 1; quorum r 1 -- set b 1": {R: 2, W: 2},
		"watch b; multi; quorum r 1 w 1 -- set a 1":           {R: 2, W: 2},
		"multi; quorum serial; incr a":                        {R: 2, W: 2, Strict: ring.Serial},
		"multi; quorum serial; quorum w 3; incr a":            {R: 2, W: 3, Strict: ring.Serial},
		"quorum serial -- multi; incr a; incr b":              {Strict: ring.Serial},
		"quorum w 3 -- multi; discard; multi; incr a; incr b": {},
		"quorum w 3 strict; multi; quorum w 1 -- set a 1":     {R: 2, W: 3, Strict: ring.Strict},
	} {
		n := newKeyspace(t)
		n.settings.ReadQuorum, n.settings.WriteQuorum = 2, 2
		replies := n.run(n.session(), strings.Split(commands+"; exec", "; ")...)
		if got := n.cluster.txnQuorum.Load(); got != want {
			t.Errorf("%s: %+v, want %+v; replies %q", commands, got, want, replies)
		}
	}
}
