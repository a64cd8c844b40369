package membership

import (
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// names are addresses by name, which may change.
type names map[string]string

func (n names) lookup(host string) ([]net.IP, error) {
	if ip := net.ParseIP(host); ip != nil {
		return []net.IP{ip}, nil
	}
	if ip := net.ParseIP(n[host]); ip != nil {
		return []net.IP{ip}, nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
}

// A node whose own name does not resolve yet waits, reports why, and then joins the others.
func TestOwnNameComesLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, known := newWires(), names{}
		first := start(t, w, 1, nil)
		late := start(t, w, 2, func(o *Options) {
			o.Self.Host, o.Lookup, o.Transport = "pod-2", known.lookup, w.open(host(2), gossipPort)
		})
		defer stop(first, late)
		time.Sleep(time.Minute) // of the bubble's fake clock
		if why := late.JoinFailure(); late.Joined() || !strings.Contains(why, "advertise is pod-2") ||
			!strings.Contains(why, "no such host") {
			t.Errorf("it says %q", why)
		}
		if strings.Contains(late.log.String(), "secret") || !late.logged("cannot gossip yet", "advertise is pod-2") {
			t.Errorf("it logs\n%s", &late.log)
		}
		known["pod-2"] = host(2)
		awaitTogether(t, []*node{first, late})
		if why := late.JoinFailure(); why != "" {
			t.Errorf("among others it says %q", why)
		}
	})
}

// Without a secret only non-loopback addresses are refused, and the error quotes the configured address.
func TestWhatNeedsASecret(t *testing.T) {
	known := names{"here": "127.0.0.1", "there": "10.0.0.9"}
	for _, test := range []struct {
		host, join, says string
	}{
		{"here", "here:18001", ""},
		{"unknown", "unknown:18001", ""},
		{"there", "here:18001", "advertise is there"},
		{"here", "there:18001", "join names there:7001"},
	} {
		o := Options{
			Self: record(1), Cluster: "test", Join: []string{test.join}, Lookup: known.lookup,
			Written: map[string]string{"there:18001": "there:7001"},
		}
		o.Self.Host = test.host
		err := o.validate()
		if test.says == "" && err != nil ||
			test.says != "" && (!errors.Is(err, ErrNoSecret) || !strings.HasSuffix(err.Error(), test.says)) {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

// A node that reaches no other reports the configured address and the cause.
func TestJoinFailureNamesConfiguredAddress(t *testing.T) {
	for _, test := range []struct {
		change func(*Options)
		says   string
	}{
		{func(o *Options) { o.Join = []string{gossipAt(9)} }, "join names typed:9: no answer, at gossip port 17379"},
		{func(o *Options) { o.Cluster = "other" },
			`join names typed:1: it hangs up, as a node with another cluster-name does; here that is "other"`},
		{func(o *Options) { o.Secret = []byte("another secret of mine") }, "join names typed:1: another secret"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWires()
			first := start(t, w, 1, nil)
			n := start(t, w, 2, func(o *Options) {
				o.Written = map[string]string{gossipAt(1): "typed:1", gossipAt(9): "typed:9"}
				test.change(o)
			})
			defer stop(first, n)
			await(t, "trouble", func() bool { return n.JoinFailure() != "" })
			if got := n.JoinFailure(); got != test.says {
				t.Errorf("it says %q, not %q", got, test.says)
			}
		})
	}
}
