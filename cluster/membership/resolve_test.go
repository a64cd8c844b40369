package membership

import (
	"net"
	"testing"
)

// A host of several addresses is advertised by one at which the node gossips.
func TestReachableAddress(t *testing.T) {
	all := []net.IP{
		net.ParseIP("2001:db8::1"), net.ParseIP("192.0.2.1"), net.ParseIP("192.0.2.2"), net.ParseIP("2001:db8::2"),
	}
	for _, c := range []struct {
		ips         []net.IP
		bound, want string
	}{
		{all, "192.0.2.2", "192.0.2.2"},
		{all, "0.0.0.0", "192.0.2.1"},
		{all, "10.0.0.1", "192.0.2.1"}, // behind NAT
		{all, "::", "2001:db8::1"},
		{all, "2001:db8::2", "2001:db8::2"},
		{all[:1], "0.0.0.0", "2001:db8::1"},
	} {
		if got := reachable(c.ips, net.ParseIP(c.bound)).String(); got != c.want {
			t.Errorf("gossiping at %s it is advertised as %s, want %s", c.bound, got, c.want)
		}
	}
}
