package admin

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster"
)

func TestWhichMastersANodeAnnounces(t *testing.T) {
	const quorum = 2
	for _, c := range []struct {
		name, self string
		sightings  string // seconds, and the reachable nodes in the order of preference
		want       string
	}{
		{"the master dies", "b", "0:abc 10:bc 20:bc", "10:a>b"},
		{"the master is cut off", "a", "0:abc 10:ac 10.4:a 11:a 11.4:a 20:a", "11.4:a>b!"},
		{"it loses the master first", "b", "0:abc 10:bc 10.4:b 11.4:b", "10:a>b 11.4:b>a!"},
		{"it names a node that serves", "c", "0:abc 10:bc 10.4:c 11.4:c", "10:a>b"},
		{"its connections are reset", "a", "0:abc 10:a 10.1:abc 10.9:a 11.5:a 11.6:abc", ""},
		{"the cut ends", "a", "0:abc 10:a 11:a 20:abc", "11:a>b! 20:b>a"},
		{"the first choice is long dead", "b", "0:abcd 10:bcd 20:b 21:b", "10:a>b 21:b>c!"},
		{"the others are too few to serve", "b", "0:abc 10:bc 20:b 21:b", "10:a>b"},
		{"the third has just joined", "a", "0:ab 10:abc 11:a 12:a", "12:a>b!"},
		{"it has never served", "a", "0:a 10:a", ""},
	} {
		var a announcer
		var got []string
		for text := range strings.FieldsSeq(c.sightings) {
			at, ids, _ := strings.Cut(text, ":")
			since, err := time.ParseDuration(at + "s")
			if err != nil {
				t.Fatal(err)
			}
			s := sighting{at: time.Unix(1, 0).Add(since), self: c.self, serves: len(ids) >= quorum, quorum: quorum}
			for _, id := range ids {
				s.nodes = append(s.nodes, &instance{NodeStatus: &cluster.NodeStatus{ID: string(id)}})
			}
			if step := a.observe(s); step.from != nil && step.from.ID != step.to.ID {
				resigns := map[bool]string{true: "!"}[step.resigns]
				got = append(got, fmt.Sprintf("%s:%s>%s%s", at, step.from.ID, step.to.ID, resigns))
			}
		}
		if text := strings.Join(got, " "); text != c.want {
			t.Errorf("%s: announced %q, want %q", c.name, text, c.want)
		}
	}
}
