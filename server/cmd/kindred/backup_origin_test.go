package main

import (
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
)

// movable proxies each new connection to the node that target returns, and shows seen what clients send.
func movable(t *testing.T, target *atomic.Pointer[node], seen func(request string)) string {
	return proxy(t, serve(t, ""), func(in, out net.Conn) {
		_ = out.Close()
		out, err := net.Dial("tcp", target.Load().address(0))
		if err != nil {
			_ = in.Close()
			return
		}
		go forward(in, out, func(replies []byte) []byte { return replies })
		forward(out, in, func(request []byte) []byte {
			seen(string(request))
			return request
		})
	})
}

// changingHands returns an address that leads to one node until a client has sent a word, and then to another.
func changingHands(t *testing.T, from, to *node, word string) string {
	var target atomic.Pointer[node]
	target.Store(from)
	return movable(t, &target, func(request string) {
		if strings.Contains(request, word) {
			target.Store(to)
		}
	})
}

func TestContinuousBackupStaysWithItsCluster(t *testing.T) {
	t.Parallel()
	own, other, folder := serve(t, ""), serve(t, ""), t.TempDir()
	other.client().want("OK", "BACKUP", "JOURNAL", "ON") // as by a backup of its own
	own.client().want("OK", "SET", "owner", "own")
	var target atomic.Pointer[node]
	target.Store(own)
	archiver := startArchiver(own, folder, "-s", movable(t, &target, func(string) {}))
	awaitRestorable(t, own.client(), folder)
	target.Store(other)
	own.kill()
	await(t, "it notices", func() bool { return archiver.logged("another cluster") })
	other.client().want("OK", "SET", "owner", "other")
	archiver.signal(os.Interrupt)
	archiver.wait()
	restored(t, folder).want("own", "GET", "owner")
	other.client().want("OK", "BACKUP", "JOURNAL", "ON")
	if list := other.client().do("INFO", "commandstats"); !strings.Contains(list, "backup|journal:calls=2,") {
		t.Errorf("the other cluster's journal was used:\n%s", list)
	}
}

func TestToolsStayWithTheirCluster(t *testing.T) {
	t.Parallel()
	own, other, folder := serve(t, ""), serve(t, ""), t.TempDir()
	own.client().want("OK", "SET", "k", "v")
	own.cli(0, "backup", folder)
	for name, args := range map[string][]string{
		"backup":  {"backup", t.TempDir()},
		"restore": {"restore", folder, "--replace"},
		"repair":  {"repair", "pause"},
	} {
		if r := run(t, nil, append(args, "-s", changingHands(t, own, other, "NODES"))...); r.code != 1 {
			t.Errorf("%s went on in another cluster: %+v", name, r)
		}
	}
	other.client().want("0", "DBSIZE")
}

func TestBackupDoesNotCountANodeTwice(t *testing.T) {
	t.Parallel()
	a := serve(t, t.TempDir())
	b := serve(t, t.TempDir(), joining(a)...)
	awaitMembers(t, a, b)
	r := run(t, nil, "backup", t.TempDir(), "--incomplete", "-s", changingHands(t, a, b, "NODES"))
	wantText(t, r.out, "Not read")
}
