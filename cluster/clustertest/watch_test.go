package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// execAfter returns the reply of a transaction on k and another key, for which k was watched before something happened.
func (c trio) execAfter(place int, other string, happen func()) string {
	s := c.session(c.nodes[place])
	defer s.handler.Closed(s.Session)
	s.serve(c.t, batchOf(commandsOf("watch k")))
	happen()
	got := flat(s.serve(c.t, batchOf(commandsOf("multi;set "+other+" 1;exec"))))
	return strings.TrimPrefix(got, "OK QUEUED ")
}

func TestWatchIgnoresTheRemovalOfWhatHadExpired(t *testing.T) {
	for _, fill := range []string{"set k v px 100", "hset k f v g v;hpexpire k 100 fields 1 f"} {
		for between, want := range map[string]string{"ping": "OK", "hset k h v;hdel k h": "(nil)"} {
			withTrio(t, func(c trio) {
				for place, other := range []string{"k", "other", "{k}2"} {
					c.repeat(0, 0, "del k;"+fill)
					time.Sleep(200 * time.Millisecond) // fake time, less than expired keys are kept
					got := c.execAfter(place, other, func() {
						c.repeat(0, 0, between)
						time.Sleep(3 * time.Second) // fake time, for the background removal
					})
					if got != want {
						c.t.Errorf("%s; %s, at %d: %s, want %s", fill, between, place, got, want)
					}
				}
			})
		}
	}
}

func TestWatchRemovesMoreFieldsThanOneMessageHolds(t *testing.T) {
	const n = 5000
	var pairs, fields strings.Builder
	for i := range n {
		fmt.Fprintf(&pairs, " f%d v", i)
		fmt.Fprintf(&fields, " f%d", i)
	}
	withTrio(t, func(c trio) {
		c.repeat(0, 0, fmt.Sprintf("hset k stays v%s;hpexpire k 100 fields %d%s", &pairs, n, &fields))
		time.Sleep(200 * time.Millisecond)              // fake time, less than expired fields are kept
		sweep := func() { time.Sleep(3 * time.Second) } // fake time
		if got := c.execAfter(0, "other", sweep); got != "OK" {
			c.t.Errorf("the reply is %s", got)
		}
	})
}

func TestWatchRemovesNothingWhileExpiryIsSuspended(t *testing.T) {
	withTrio(t, func(c trio) {
		for _, n := range c.Nodes {
			n.HoldExpiryWhile(func() bool { return true })
		}
		c.want(0, "set k v px 100", "OK")
		time.Sleep(3 * time.Second) // fake time
		c.want(0, "watch k;dbsize", "OK (integer) 1")
	})
}

func TestWatchNoticesASwapThatIsUndone(t *testing.T) {
	withDistantNodes(t, func(t *testing.T, nodes *clients) {
		c := trio{nodes, t, nodes.preferred("k")}
		c.setFree(1<<20, 2) // that node forwards transactions
		c.repeat(c.nodes[0], 0, "set k v")
		for _, row := range [][2]string{{"swapdb 0 1;swapdb 1 0", "(nil)"}, {"swapdb 1 2;swapdb 0 0", "OK"}} {
			for place := range 3 {
				for _, other := range []string{"{k}2", "other"} {
					if got := c.execAfter(place, other, func() { c.repeat(0, 0, row[0]) }); got != row[1] {
						t.Errorf("%s, %s at %d: %s, want %s", row[0], other, place, got, row[1])
					}
				}
			}
		}
	})
}
