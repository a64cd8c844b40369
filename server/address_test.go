package server

import (
	"net"
	"testing"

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
