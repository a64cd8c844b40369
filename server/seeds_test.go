package server

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/net/dns/dnsmessage"

	"github.com/kindredkv/kindred/server/config"
)

// TestSeeds has nodes find themselves in join, also by a name where they are advertised by an address.
func TestSeeds(t *testing.T) {
	machine, err := os.Hostname()
	if err != nil {
		t.Skip(err)
	}
	for _, c := range []struct {
		join    string
		others  []string
		founder bool
	}{
		{"127.0.0.1:7000", nil, true},
		{"localhost:7000,127.0.0.1:7001", []string{"127.0.0.1:18001"}, true},
		{machine + ":7000,127.0.0.1:7001", []string{"127.0.0.1:18001"}, true},
		{machine + ":7001", []string{machine + ":18001"}, false},
		// A name with an empty label is invalid, so no DNS query is sent.
		{"127.0.0.2:7000,nobody..invalid:7000", []string{"127.0.0.2:18000", "nobody..invalid:18000"}, false},
	} {
		loaded, err := config.Load([]string{"--port", "7000", "--secret", "s", "--join", c.join}, strings.NewReader(""))
		if err != nil {
			t.Fatal(err)
		}
		all, founder := seeds(&loaded.Config, "127.0.0.1")
		if others, _ := gossipOf(all); !slices.Equal(others, c.others) || founder != c.founder {
			t.Errorf("%s: others %v, founder %v", c.join, others, founder)
		}
	}
}

// A name is a seed if it has an address at which another node may be.
func TestSeedNameWithSeveralAddresses(t *testing.T) {
	dns := mockDNS(t)
	for addresses, want := range map[string]string{
		"127.0.0.1":           "0 seeds, founder true",
		"127.0.0.1 ::1":       "0 seeds, founder true",
		"127.0.0.1 127.0.0.2": "1 seeds, founder true",
		"127.0.0.2 127.0.0.3": "1 seeds, founder false",
	} {
		dns.set(addresses)
		loaded, err := config.Load([]string{"--port", "7000", "--join", "service:7000"}, strings.NewReader(""))
		if err != nil {
			t.Fatal(err)
		}
		others, founder := seeds(&loaded.Config, "127.0.0.1")
		if got := fmt.Sprintf("%d seeds, founder %v", len(others), founder); got != want {
			t.Errorf("%s: %s, want %s", addresses, got, want)
		}
	}
}

// Nodes that have the same name in join form one cluster, and a node that starts later with an empty directory joins.
func TestNodesThatShareASeedName(t *testing.T) {
	const three = "127.0.0.2 127.0.0.3 127.0.0.4"
	for name, atStart := range map[string]string{"listed at the start": three, "listed later": ""} {
		t.Run(name, func(t *testing.T) {
			dns, port := mockDNS(t), sharedPort(t)
			dns.set(atStart)
			var nodes []*Node
			for host := range strings.FieldsSeq(three) {
				nodes = append(nodes, startInService(t, host, port))
			}
			dns.set(three)
			awaitOneCluster(t, nodes)
			dns.set("127.0.0.5 " + three)
			awaitOneCluster(t, append(nodes, startInService(t, "127.0.0.5", port)))
		})
	}
}

func TestNodesRestartWhileDNSIsDown(t *testing.T) {
	dns, port := mockDNS(t), sharedPort(t)
	dns.set("127.0.0.2")
	first, _ := strconv.Atoi(port)
	dirs, nodes := []string{t.TempDir(), t.TempDir()}, make([]*Node, 2)
	for range 2 {
		for i, dir := range dirs {
			name := fmt.Sprint("node", i)
			nodes[i] = startAt(t, "127.0.0.2", fmt.Sprint(first+i), "--dir", dir, "--advertise", name,
				"--join", fmt.Sprintf("node0:%d,node1:%d", first, first+1))
		}
		awaitOneCluster(t, nodes)
		for _, n := range nodes {
			if err := n.Stop(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		dns.down.Store(true)
	}
}

func TestRegionsReconnectWhileDNSIsDown(t *testing.T) {
	dns, port := mockDNS(t), sharedPort(t)
	dns.set("127.0.0.2")
	first, _ := strconv.Atoi(port)
	names, dirs := []string{"eu", "us"}, []string{t.TempDir(), t.TempDir()}
	for _, key := range []string{"before", "during"} {
		var nodes []*Node
		var clients []*redis.Client
		for i, name := range names {
			nodes = append(nodes, startAt(t, "127.0.0.2", fmt.Sprint(first+i), "--dir", dirs[i], "--advertise", name,
				"--region", name, "--region-secret", "5f0c9e7a13d84b62a9c1e07d"))
			clients = append(clients, redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.2:", first+i)}))
		}
		if !dns.down.Load() {
			address := fmt.Sprint("us:", nodes[1].live.Config().RegionPort())
			if err := clients[0].Do(t.Context(), "REGION", "ADD", address).Err(); err != nil {
				t.Fatal(err)
			}
		}
		for i, c := range clients {
			poll(t, func() error { return c.Set(t.Context(), key+names[i], 1, 0).Err() })
			poll(t, func() error { return clients[1-i].Get(t.Context(), key+names[i]).Err() })
		}
		for i, n := range nodes {
			if err := errors.Join(clients[i].Close(), n.Stop(t.Context())); err != nil {
				t.Fatal(err)
			}
		}
		dns.down.Store(true)
	}
}

// sharedPort returns a free port. It skips the test on a system with a single loopback address.
func sharedPort(t *testing.T) string {
	for port := 9000; port < 9100; port++ {
		if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.2:", port)); err == nil {
			_ = l.Close()
			return fmt.Sprint(port)
		}
	}
	t.Skip("cannot listen at 127.0.0.2")
	return ""
}

// startInService starts a node whose only seed is the name "service".
func startInService(t *testing.T, host, port string) *Node {
	return startAt(t, host, port, "--dir", t.TempDir(), "--join", "service:"+port)
}

func startAt(t *testing.T, host, port string, flags ...string) *Node {
	flags = append(flags, "--bind", host, "--port", port, "--secret", "correct horse battery")
	loaded, err := config.Load(flags, strings.NewReader(""))
	if err != nil {
		t.Fatal(err)
	}
	n, err := Start(t.Context(), loaded, SystemSeams(), slog.New(slog.DiscardHandler), "test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return n
}

func awaitOneCluster(t *testing.T, nodes []*Node) {
	t.Helper()
	for _, n := range nodes {
		poll(t, func() error {
			if known := len(n.cluster.Ring().Nodes()); known != len(nodes) {
				return fmt.Errorf("%s knows %d nodes", n.host, known)
			}
			return n.cluster.Serving()
		})
	}
}

// poll repeats a function until it succeeds.
func poll(t *testing.T, f func() error) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for err := f(); err != nil; err = f() {
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Millisecond) // polls nodes that run on real sockets
	}
}

// nameServer gives every name the same addresses.
type nameServer struct {
	addresses atomic.Value
	down      atomic.Bool
}

// mockDNS replaces the process's resolver, so the test must not be parallel.
func mockDNS(t *testing.T) *nameServer {
	s, system := &nameServer{}, net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = system })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go s.answer(far)
		return near, nil
	}}
	return s
}

// set takes addresses that are separated by blanks.
func (s *nameServer) set(addresses string) { s.addresses.Store(addresses) }

// answer answers one query, framed as over TCP.
func (s *nameServer) answer(c net.Conn) {
	defer c.Close()
	var length uint16
	if s.down.Load() || binary.Read(c, binary.BigEndian, &length) != nil {
		return
	}
	var m dnsmessage.Message
	if query, err := io.ReadAll(io.LimitReader(c, int64(length))); err != nil || m.Unpack(query) != nil {
		return
	}
	m.Response, m.Authoritative = true, true
	q := m.Questions[0]
	header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}
	for text := range strings.FieldsSeq(s.addresses.Load().(string)) {
		switch a := netip.MustParseAddr(text); {
		case a.Is4() && q.Type == dnsmessage.TypeA:
			m.Answers = append(m.Answers, dnsmessage.Resource{Header: header, Body: &dnsmessage.AResource{A: a.As4()}})
		case a.Is6() && q.Type == dnsmessage.TypeAAAA:
			body := &dnsmessage.AAAAResource{AAAA: a.As16()}
			m.Answers = append(m.Answers, dnsmessage.Resource{Header: header, Body: body})
		}
	}
	if reply, err := m.Pack(); err == nil {
		_, _ = c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(reply))), reply...))
	}
}
