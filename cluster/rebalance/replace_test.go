package rebalance

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/cluster/ring"
)

// A position has one successor, and a node takes one position.
func TestASecondReplacement(t *testing.T) {
	const a, b, c, d, e, nobody = 1, 2, 3, 4, 5, -1
	replace := func(old, by int) Change {
		return Change{Kind: Replace, Node: string(idOf(old)), By: string(idOf(by)), Force: true}
	}
	removeC := Change{Kind: Remove, Node: string(idOf(c)), Force: true}
	for name, test := range map[string]struct {
		earlier  []Change
		last     Change
		obstacle int
	}{
		"repeated":                         {[]Change{replace(a, c)}, replace(a, c), c},
		"of the same node":                 {[]Change{replace(a, c)}, replace(a, d), c},
		"by the same node":                 {[]Change{replace(a, c)}, replace(b, c), c},
		"of a node replaced twice":         {[]Change{replace(a, c), replace(c, d)}, replace(a, e), d},
		"by the second replacement":        {[]Change{replace(a, c), replace(c, d)}, replace(b, d), d},
		"of another node":                  {[]Change{replace(a, c)}, replace(b, d), nobody},
		"of the replacement":               {[]Change{replace(a, c)}, replace(c, d), nobody},
		"after the replacement is removed": {[]Change{replace(a, c), removeC}, replace(a, d), nobody},
	} {
		records := recordsOf(ring.Member, ring.Member, ring.Member, ring.Joining, ring.Joining, ring.Joining)
		for i, change := range test.earlier {
			changed, err := compose(records, []Change{change}, uint64(1+i), up(0))
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			records.Merge(bump(changed))
		}
		_, err := compose(records, []Change{test.last}, 9, up(0))
		want := fmt.Sprintf("node %.8s is taking the place", idOf(test.obstacle))
		if test.obstacle == nobody && err != nil ||
			test.obstacle != nobody && (!errors.Is(err, ErrChange) || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
