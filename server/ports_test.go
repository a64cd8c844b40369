package server

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
)

// taken is a network on which Listen fails until a given time.
type taken struct {
	transport.Network
	until time.Time
	why   syscall.Errno
}

func (n taken) Listen(string) (net.Listener, error) {
	if time.Now().Before(n.until) {
		return nil, &net.OpError{Op: "listen", Err: os.NewSyscallError("bind", n.why)}
	}
	return nil, nil
}

// A port that comes free within a moment is waited for; a port that does not, or cannot be had, is named with its
// directive.
func TestPortsAreWaitedFor(t *testing.T) {
	for _, c := range []struct {
		why   syscall.Errno
		after time.Duration
		waits time.Duration
		fails bool
	}{
		{syscall.EADDRINUSE, 0, 0, false},
		{syscall.EADDRINUSE, time.Second, time.Second, false},
		{syscall.EADDRINUSE, time.Hour, portTimeout, true},
		{syscall.EACCES, time.Second, 0, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			begun := time.Now()
			n := namedNetwork{
				taken{until: begun.Add(c.after), why: c.why}, map[int]string{17000: "peer-port"}, context.Background(),
				slog.New(slog.DiscardHandler),
			}
			_, err := n.Listen("127.0.0.1:17000")
			if waited := time.Since(begun); waited < c.waits || waited > c.waits+2*portPause {
				t.Errorf("%v for %v: waited %v", c.why, c.after, waited)
			}
			if (err != nil) != c.fails ||
				c.fails && (!errors.Is(err, c.why) || !strings.Contains(err.Error(), "peer-port 17000: ")) {
				t.Errorf("%v for %v: %v", c.why, c.after, err)
			}
		})
	}
}

func TestPortsForOutgoingConnections(t *testing.T) {
	const of, but = "proc/sys/net/ipv4/ip_local_port_range", "proc/sys/net/ipv4/ip_local_reserved_ports"
	for _, c := range []struct {
		files map[string]string
		says  string
	}{
		{nil, ""},
		{map[string]string{of: "32768\t60999\n"}, `ports="peer-port 35001, gossip-port 36001" range=32768-60999`},
		{map[string]string{of: "32768\t60999\n", but: "\n"}, `ports="peer-port 35001, gossip-port 36001"`},
		{map[string]string{of: "32768\t60999\n", but: "8080,35000-35999\n"}, `ports="gossip-port 36001"`},
		{map[string]string{of: "32768\t60999\n", but: "35001,36001\n"}, ""},
		{map[string]string{of: "40000\t60999\n"}, ""},
	} {
		var log bytes.Buffer
		ports := map[int]string{25001: "port", 35001: "peer-port", 36001: "gossip-port"}
		warnOfEphemeral(files(c.files), ports, slog.New(slog.NewTextHandler(&log, nil)))
		if !strings.Contains(log.String(), c.says) || c.says == "" && log.Len() > 0 {
			t.Errorf("%v: no %q in %q", c.files, c.says, &log)
		}
	}
}
