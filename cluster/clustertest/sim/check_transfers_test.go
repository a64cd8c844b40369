package sim

import (
	"fmt"
	"strconv"
	"time"

	"github.com/kindredkv/kindred/engine/kind"
)

// checkTransfers checks the final state of the accounts. A transfer is in all of its accounts or in none: in all if it
// was acknowledged, and in none if it was refused. The balances sum to zero. If no transfer can take effect twice, each
// balance equals the sum of its transfers.
func checkTransfers(transfers []*transfer, f final, once bool) (out []violation) {
	balances := map[string]int64{}
	for _, t := range transfers {
		in := 0
		for key, amount := range t.amounts {
			if _, ok := kind.Field(f[key], []byte(t.field())); !ok {
				amount = 0
			} else {
				in++
			}
			balances[key] += amount
		}
		what := ""
		switch {
		case in > 0 && in < len(t.amounts):
			what = fmt.Sprintf("is in %d of %d accounts", in, len(t.amounts))
		case in == 0 && t.outcome == acknowledged:
			what = "was acknowledged and is not there"
		case in > 0 && t.outcome == refused:
			what = "was refused and is there"
		default:
			continue
		}
		out = append(out, violation{"accounts", fmt.Sprintf("a transfer %s: %s", what, t)})
	}
	sum := int64(0)
	for key, want := range balances {
		text, _ := kind.Field(f[key], []byte(balance))
		have, _ := strconv.ParseInt(string(text), 10, 64)
		sum += have
		if once && have != want {
			out = append(out,
				violation{key, fmt.Sprintf("the balance is %d, and its transfers have brought %d", have, want)})
		}
	}
	if sum != 0 {
		out = append(out, violation{"accounts", fmt.Sprintf("all balances make up %d", sum)})
	}
	return out
}

// checkAudits checks what transactions read. None may see any part of a refused transfer. Between strict clients, an
// audit sees every transfer that was acknowledged before it began, unless stores were destroyed; and until the first
// fault it sees all of a transfer or nothing.
//
// After that, a transfer that is in progress or was interrupted may be partly visible, because nodes that have lost its
// coordinator do not wait for it.
func checkAudits(audits []*audit, calm time.Duration, kept bool) (out []violation) {
	for _, l := range audits {
		for _, s := range l.seen {
			t, what := s.of, ""
			switch {
			case t.outcome == refused && s.in > 0:
				what = "a refused transfer"
			case !l.strict || !t.strict || s.in == len(t.amounts):
			case kept && t.outcome == acknowledged && t.end < l.start:
				what = "not all of an acknowledged transfer"
			case l.end < calm && s.in > 0:
				what = "part of a transfer"
			}
			if what != "" {
				out = append(out, violation{
					"accounts", fmt.Sprintf("%s has seen %s, %d of %d accounts: %s", l, what, s.in, len(t.amounts), t),
				})
			}
		}
	}
	return out
}

// transferTally counts the outcomes of transfers, and how often one was partly visible.
type transferTally struct {
	outcomes      [3]int
	audits, parts int
}

func tallyOf(transfers []*transfer, audits []*audit) (t transferTally) {
	for _, one := range transfers {
		t.outcomes[one.outcome]++
	}
	t.audits = len(audits)
	for _, l := range audits {
		for _, s := range l.seen {
			if l.strict && s.of.strict && s.in > 0 && s.in < len(s.of.amounts) {
				t.parts++
			}
		}
	}
	return t
}

func (t transferTally) String() string {
	return fmt.Sprintf(
		"%d transfers acknowledged, %d indeterminate, %d refused; %d audits, which saw a partial transfer %d times",
		t.outcomes[acknowledged], t.outcomes[indeterminate], t.outcomes[refused], t.audits, t.parts)
}
