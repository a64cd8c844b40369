package server

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/server/config"
)

// The advertised address is one that the node listens on.
func TestAddresses(t *testing.T) {
	for _, c := range []struct {
		advertise, secret, bound string
		advertised, bind         string
	}{
		{"", "", "127.0.0.1", "127.0.0.1", "127.0.0.1"},
		{"", "", "::1", "::1", "::1"},
		{"", "", "0.0.0.0", "127.0.0.1", "127.0.0.1"},
		{"", "", "::", "::1", "::1"},
		{"", "s", "192.0.2.1", "192.0.2.1", "192.0.2.1"},
		{"", "s", "2001:db8::1", "2001:db8::1", "2001:db8::1"},
		{"a.example", "s", "0.0.0.0", "a.example", "0.0.0.0"},
		{"a.example", "s", "::", "a.example", "::"},
	} {
		o := config.Config{Advertise: c.advertise, Secret: config.Secret(c.secret)}
		if got := advertised(&o, c.bound); got != c.advertised {
			t.Errorf("%+v: advertised as %s", c, got)
		}
		if got, err := peerBind(&o, c.bound); got != c.bind || err != nil {
			t.Errorf("%+v: peers at %s, %v", c, got, err)
		}
	}
}

// A host name is resolved before listening, because memberlist treats a name as a wildcard.
func TestPeersAtName(t *testing.T) {
	got, err := peerBind(&config.Config{Secret: "s"}, "localhost")
	if ip := net.ParseIP(got); err != nil || ip == nil || !ip.IsLoopback() {
		t.Errorf("peers of localhost are at %q, %v", got, err)
	}
}

// With a wildcard, a node advertises an address of its machine. It waits for one only if other nodes are remote.
func TestLocate(t *testing.T) {
	const v4, v6, waits = "192.0.2.1", "2001:db8::1", ""
	for _, c := range []struct{ bind, others, first, later, want string }{
		{"*", "", "", v4, "127.0.0.1"},
		{"*", "127.0.0.2 ::1", "", v4, "127.0.0.1"},
		{"*", "192.0.2.2", "127.0.0.1 169.254.0.1", v4, v4},
		{"*", "192.0.2.2", "", "", waits},
		{"*", "2001:db8::2", v6, v6, waits},
		{"* -::*", "", v6 + " " + v4, "", v4},
		{"::* *", "", v4 + " " + v6, "", v6},
		{"* -::*", "2001:db8::2", "fe80::1", v6, v6},
		{"* -::*", "192.0.2.2", v6, v6 + " " + v4, v4},
	} {
		synctest.Test(t, func(t *testing.T) {
			o := config.Config{Secret: "s", Bind: strings.Fields(c.bind)}
			n := &Node{live: config.NewLive(o, ""), log: slog.New(slog.DiscardHandler), host: o.Addresses()[0].Host}
			stop, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			has := c.first
			err := n.locate(stop, strings.Fields(c.others), func() (all []net.Addr, _ error) {
				for ip := range strings.FieldsSeq(has) {
					all = append(all, &net.IPNet{IP: net.ParseIP(ip)})
				}
				has = c.later
				return all, nil
			})
			if n.advertised != c.want || errors.Is(err, errStopped) != (c.want == waits) {
				t.Errorf("%+v: advertised as %q, %v", c, n.advertised, err)
			}
		})
	}
}

// Members that were on this node's machine, or are removed, are no reason to wait for an address.
func TestMemberHosts(t *testing.T) {
	got := memberHosts([]membership.Record{
		{ID: "a", Host: "here"}, {ID: "b", Host: "here"}, {ID: "c", Host: "there"},
		{ID: "d", Host: "gone", State: ring.Removed},
	}, "b")
	if !slices.Equal(got, []string{"there"}) {
		t.Errorf("got %v", got)
	}
}
