package admin

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster"
)

func TestWhereANodeSendsItsClients(t *testing.T) {
	for _, c := range []struct {
		name, self string
		samples    string // seconds, and the reachable nodes in the order of preference
		want       string // switches of the master, and the nodes that clients are sent to
	}{
		{"the master dies", "b", "0:abc 10:bc 20:bc", "10:a>b"},
		{"the master is cut off", "a", "0:abc 10:ac 10.4:a 11:a 11.4:a 20:a", "11.4:a>b 11.4:bc 20:bc"},
		{"it loses the master first", "b", "0:abc 10:bc 10.4:b 11.4:b", "10:a>b 11.4:b>a 11.4:ac"},
		{"it names a node that serves", "c", "0:abc 10:bc 10.4:c 11.4:c", "10:a>b 11.4:ab"},
		{"its connections are reset", "a", "0:abc 10:a 10.1:abc 10.9:a 11.5:a 11.6:abc", ""},
		{"the cut ends", "a", "0:abc 10:a 11:a 20:abc", "11:a>b 11:bc 20:b>a"},
		{"the first choice is long dead", "b", "0:abcd 10:bcd 20:b 21:b", "10:a>b 21:b>c 21:cd"},
		{"the others are too few to serve", "b", "0:abc 10:bc 20:b 21:b", "10:a>b"},
		{"the third has just joined", "a", "0:ab 10:abc 11:a 12:a", "12:a>b 12:bc"},
		{"a second node is cut off with it", "a", "0:abcde 10:ab 11:ab", "11:a>c 11:cde"},
		{"the master has just restarted", "c", "0:abc 10:bc 10.5:bca 11:c 12:c", "10:a>b 12:ba"},
		{"it has never served", "a", "0:a 10:a", ""},
	} {
		var d outageDetector
		var got []string
		quorum := 2 + strings.Count(c.samples, "e") // of five nodes, three
		for text := range strings.FieldsSeq(c.samples) {
			at, ids, _ := strings.Cut(text, ":")
			since, err := time.ParseDuration(at + "s")
			if err != nil {
				t.Fatal(err)
			}
			s := sample{at: time.Unix(1, 0).Add(since), self: c.self, serves: len(ids) >= quorum, quorum: quorum}
			for _, id := range ids {
				s.nodes = append(s.nodes, &instance{NodeStatus: &cluster.NodeStatus{ID: string(id)}})
			}
			v := d.observe(s)
			if v.from != nil && v.from.ID != v.to.ID {
				got = append(got, fmt.Sprintf("%s:%s>%s", at, v.from.ID, v.to.ID))
			}
			if v.wait == 0 && v.others != nil {
				got = append(got, at+":")
				for _, n := range v.others {
					got[len(got)-1] += n.ID
				}
			}
		}
		if text := strings.Join(got, " "); text != c.want {
			t.Errorf("%s: got %q, want %q", c.name, text, c.want)
		}
	}
}
