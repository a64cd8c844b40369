package clustertest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/resp/frontend"
)

// block sends a blocking command from a new client, and returns when that waits.
func (c *clients) block(node int, line string, replies chan<- string) {
	go func() { replies <- flat(c.do(node, strings.Fields(line))) }()
	time.Sleep(10 * time.Millisecond) // fake time
}

func TestIdleConsumersDelayNoEntry(t *testing.T) {
	withDistantNodes(t, func(t *testing.T, c *clients) {
		const groups, consumers = 5, 30
		c.repeat(0, groups, "<xgroup create s g# 0 mkstream;>")
		replies := make(chan string, groups*consumers)
		for i := range groups * consumers {
			who := "g" + itoa(i%groups) + " c" + itoa(i/groups)
			c.block(0, "xreadgroup group "+who+" count 1 block 9000 streams s >", replies)
		}
		began := time.Now()
		c.repeat(1, 3, "<xadd s 1-# f v;>")
		for range 3 * groups {
			<-replies
		}
		if rounds := time.Since(began) / roundTrip; rounds > 11 {
			t.Errorf("three entries took %d round trips", rounds)
		}
		const inOrder = "(integer) 3 1-0 1-2 c0 1 c1 1 c2 1 "
		if got, _ := c.repeat(2, groups, "<xpending s g#;>"); got+" " != strings.Repeat(inOrder, groups) {
			t.Errorf("pending: %s", got)
		}
		c.repeat(1, 0, "del s")
		for range groups * (consumers - 3) {
			if got := <-replies; !strings.Contains(got, "NOGROUP") {
				t.Errorf("after DEL: %s", got)
			}
		}
	})
}

// Nothing changes the stream after the attempts that fail.
func TestConsumersGetEntriesThatCameDuringFault(t *testing.T) {
	for name, test := range map[string]struct {
		prefix       string
		fail, repair func(*clients)
	}{
		"pause": {"",
			func(c *clients) { c.session(0).handler.Clients.Pause(frontend.PauseWrites, time.Minute) },
			func(c *clients) { c.session(0).handler.Clients.Unpause() }},
		"no quorum": {"quorum r 3 w 3 -- ", func(c *clients) { c.Stop(2) }, func(c *clients) { c.Start(2) }},
	} {
		t.Run(name, func(t *testing.T) {
			withDistantNodes(t, func(t *testing.T, c *clients) {
				key, replies := c.keyOn(1, 0, 2), make(chan string, 3)
				c.repeat(0, 0, "xgroup create "+key+" g 0 mkstream")
				for _, timeout := range []string{"2000", "20000", "20000"} {
					c.block(0, test.prefix+"xreadgroup group g c count 1 block "+timeout+" streams "+key+" >", replies)
				}
				test.fail(c)
				time.Sleep(time.Second) // fake time, to notice it
				c.repeat(1, 2, "<xadd "+key+" 1-# f v;>")
				first := <-replies
				test.repair(c)
				got := slices.Sorted(slices.Values([]string{first, <-replies, <-replies}))
				if want := []string{"(nil)", key + " 1-0 f v", key + " 1-1 f v"}; !slices.Equal(got, want) {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		})
	}
}

func TestConsumerGetsEntryWhileAnotherStreamIsDown(t *testing.T) {
	withCoordinators(t, 5, func(t *testing.T, c *clients) {
		up, down, replies := c.keyOn(0, 1, 2, 3, 4), c.keyOn(2, 3, 4, 0, 1), make(chan string, 1)
		c.repeat(0, 0, "xgroup create "+up+" g 0 mkstream;xgroup create "+down+" g 0 mkstream")
		c.block(0, "quorum strict -- xreadgroup group g c block 20000 streams "+down+" "+up+" > >", replies)
		c.Stop(3)
		c.Stop(4)
		time.Sleep(3 * time.Second) // fake time, to notice it
		c.repeat(0, 0, "xadd "+up+" 1-1 f v")
		if got := <-replies; got != up+" 1-1 f v" {
			t.Errorf("got %q", got)
		}
	})
}
