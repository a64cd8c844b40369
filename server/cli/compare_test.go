package cli

import (
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
)

func TestBusyOrDifferent(t *testing.T) {
	for _, test := range []struct {
		name           string
		redis, kindred string // what each side showed, one letter a reading
		busy           bool
	}{
		{"neither changes", "aaaaaaa", "bbbbbbb", false},
		{"the cluster lags", "bcdefgh", "abcdefg", true},
		{"the cluster does not follow", "bcdefgh", "aaaaaaa", false},
		{"only the cluster is written to", "aaaaaaa", "bcdefgh", false},
		{"both come to rest apart", "bcddddd", "abccccc", false},
	} {
		var s suspect
		for i := range test.redis {
			s.seen = append(s.seen, mismatch{"value", test.redis[i : i+1], test.kindred[i : i+1]})
		}
		if s.busy() != test.busy {
			t.Errorf("%s: busy is %v", test.name, s.busy())
		}
	}
}

func TestPagesAdaptToTheirElements(t *testing.T) {
	for size, want := range map[int]int{1: maxPage, 8 << 10: 15, 1 << 20: 1} {
		count := firstPage
		for range 5 {
			page := make([]any, count)
			for i := range page {
				page[i] = make([]byte, size)
			}
			count = nextPage(count, page)
		}
		if count != want {
			t.Errorf("elements of %d bytes come %d at a time, want %d", size, count, want)
		}
	}
}

// replay is a connection from which some bytes arrive.
type replay struct {
	net.Conn
	from io.Reader
}

func (r replay) Read(b []byte) (int, error)    { return r.from.Read(b) }
func (replay) Close() error                    { return nil }
func (replay) SetReadDeadline(time.Time) error { return nil }

func (replay) Write(b []byte) (int, error) { return len(b), nil }

func replaying(replies string) *client {
	return &client{conn: redis.NewConn(replay{from: strings.NewReader(replies)}, 0, 0)}
}

func TestReadWithoutQuorumIsRepeated(t *testing.T) {
	c := newComparison(&CompareCommand{}, nil, replaying("-NOQUORUM too few\r\n+none\r\n"))
	found, err := c.inspect([]subject{{name: "k", master: replaying("+hash\r\n+hash\r\n")}})
	if want := (mismatch{"key", "hash", missing}); err != nil || found[0] == nil || *found[0] != want {
		t.Errorf("found %v, %v", found, err)
	}
}

func FuzzClusterSlots(f *testing.F) {
	f.Add([]byte("*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n$0\r\n\r\n:6379\r\n"))
	f.Add([]byte("*1\r\n*3\r\n:-5\r\n:99999\r\n*2\r\n$-1\r\n:1\r\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if longLength.Match(data) {
			t.Skip("the client library allocates what a length announces")
		}
		reply, _ := replaying(string(data)).conn.Receive()
		var all masters
		addresses, err := all.assign(array(reply), "asked:6379")
		for slot, owner := range all.owners {
			if err == nil && int(owner) >= len(addresses) {
				t.Fatalf("slot %d has master %d of %d", slot, owner, len(addresses))
			}
		}
	})
}

var longLength = regexp.MustCompile(`[*$]\d{4}`)

func TestConcurrentValuesAreReportedAsSuch(t *testing.T) {
	const conflict = "-CONFLICT it has concurrent values\r\n"
	for _, test := range []struct {
		redis, kindred string
		want           mismatch
	}{
		{"+string\r\n$1\r\nv\r\n", "+string\r\n" + conflict, mismatch{"value", `"v"`, "concurrent values"}},
		{
			"+string\r\n$0\r\n\r\n:-1\r\n", "+string\r\n" + conflict + ":-1\r\n",
			mismatch{"value", `""`, "concurrent values"},
		},
		{
			"+hash\r\n*2\r\n$1\r\n0\r\n*4\r\n$1\r\na\r\n$1\r\n1\r\n$1\r\nb\r\n$1\r\n2\r\n",
			"+hash\r\n" + conflict + "*1\r\n$1\r\n1\r\n" + conflict,
			mismatch{`field "b"`, `"2"`, "concurrent values"},
		},
	} {
		c := newComparison(&CompareCommand{}, nil, replaying(test.kindred))
		found, err := c.inspect([]subject{{name: "k", master: replaying(test.redis)}})
		if err != nil || found[0] == nil {
			t.Errorf("no mismatch (%v), want %v", err, test.want)
		} else if *found[0] != test.want {
			t.Errorf("found %v, want %v", *found[0], test.want)
		}
	}
}
