package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// TestHabits tries invocations that users know from redis-server and redis-cli.
func TestHabits(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--version", "-v"} {
		if r := run(t, nil, flag); r.out != "kindred 0.0.0-test\n" {
			t.Errorf("kindred %s prints %q, %q", flag, r.out, r.err)
		}
	}
	if r := run(t, nil, writeFile(t, "maxmemry 1gb\n")); r.code == 0 ||
		!strings.Contains(r.err, "kindred.conf:1: maxmemry: unknown directive") {
		t.Errorf("kindred FILE ends with %d: %s", r.code, r.err)
	}
	port := freePort(t)
	file := writeFile(t, "dir \"\"\nrename-command GET take\nrename-command FLUSHALL \"\"\n")
	n := launch(t, port, "", file, "-p", strconv.Itoa(port))
	n.ready()
	for _, args := range [][]string{
		{"-p", strconv.Itoa(port)}, {"-h", "localhost", "-p", strconv.Itoa(port)}, {"-s", strconv.Itoa(port)},
	} {
		r := run(t, nil, append([]string{"status"}, args...)...)
		if r.code != 0 || !strings.HasPrefix(r.out, "1 node, 1 reachable") {
			t.Errorf("kindred status %q ends with %d: %s%s", args, r.code, r.out, r.err)
		}
	}
	for _, offset := range []int{0, clusterPort} {
		c := dial(t, n.address(offset))
		c.want("OK", "SET", "k", "v")
		c.want("v", "take", "k")
		c.want("-ERR unknown command 'GET', with args beginning with: 'k' ", "GET", "k")
		c.want("-ERR unknown command 'FLUSHALL', with args beginning with: ", "FLUSHALL")
	}
}

// Without a server or URL, health finds the node that runs the same executable, whatever its ports are.
func TestHealthFindsTheNode(t *testing.T) {
	t.Parallel()
	own := filepath.Join(filepath.Dir(binary), "kindred-alone") // other tests run nodes by the other name
	if err := os.Link(binary, own); err != nil {
		t.Fatal(err)
	}
	node := exec.Command(own, "--port", strconv.Itoa(freePort(t)), "--dir", "")
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = node.Process.Kill() // it may have ended
		_ = node.Wait()
	})
	await(t, "health finds the node", func() bool {
		out, err := exec.Command(own, "health").Output()
		return err == nil && string(out) == "ready\n"
	})
}
