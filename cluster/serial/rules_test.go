package serial

import (
	"testing"

	"github.com/kindredkv/kindred/cluster/ring"
)

func TestAcceptorRule(t *testing.T) {
	low, own, high := ballot{1, 9}, ballot{2, 5}, ballot{2, 6}
	before := register{own, &entry{ballot: own, seq: 7}}
	for name, test := range map[string]struct {
		phase   phase
		ballot  ballot
		seq     uint64
		granted bool
	}{
		"prepare a lower ballot":               {phasePrepare, low, 0, false},
		"prepare the same ballot again":        {phasePrepare, own, 0, false},
		"prepare a higher ballot":              {phasePrepare, high, 0, true},
		"accept a lower ballot's later entry":  {phaseAccept, low, 8, false},
		"accept an entry that was overtaken":   {phaseAccept, own, 6, false},
		"accept the next entry":                {phaseAccept, own, 8, true},
		"accept a higher ballot's early entry": {phaseAccept, high, 6, true},
		"confirm a lower ballot":               {phaseConfirm, low, 0, false},
		"confirm the promised ballot":          {phaseConfirm, own, 0, true},
	} {
		q, want := &voteRequest{phase: test.phase, ballot: test.ballot}, before
		if test.phase == phaseAccept {
			q.entry = &entry{ballot: test.ballot, seq: test.seq}
		}
		if test.granted {
			want.promised = test.ballot
		}
		if test.granted && q.entry != nil {
			want.accepted = q.entry
		}
		if after, granted := before.decide(q); after != want || granted != test.granted {
			t.Errorf("%s: %+v, %t", name, after, granted)
		}
	}
}

func TestQuorumRule(t *testing.T) {
	for name, test := range map[string]struct {
		table                *ring.Table
		complete, incomplete string // the voters
		want                 bool
	}{
		"two of three":            {three, "01", "", true},
		"one and a non-primary":   {three, "03", "", false},
		"one and a lost store":    {three, "0", "1", false},
		"two of five":             {five, "01", "", false},
		"only the old placement":  {filling, "012", "", false},
		"only the new placement":  {settling, "234", "", false},
		"both, with a new store":  {filling, "12", "3", true},
		"both, with a lost store": {settling, "12", "3", false},
	} {
		var voters []voter
		for i, id := range test.complete + test.incomplete {
			voters = append(voters, voter{ring.NodeID(id), i >= len(test.complete)})
		}
		if got := (&group{Group: &test.table.Groups().All[0]}).isQuorum(voters); got != test.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
