package main

import (
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// proxy returns an address at which each client is joined to a new connection to a node.
func proxy(t *testing.T, to *node, join func(in, out net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", to.address(0))
			if err != nil {
				_ = in.Close()
				continue
			}
			go join(in, out)
		}
	}()
	return l.Addr().String()
}

// forward copies until either end is lost, and then closes both.
func forward(to, from net.Conn, change func([]byte) []byte) {
	defer to.Close()
	defer from.Close()
	for b := make([]byte, 64<<10); ; {
		n, err := from.Read(b)
		if _, e := to.Write(change(b[:n])); err != nil || e != nil {
			return
		}
	}
}

// passing proxies to a node and calls seen once, after a client has sent word and before the node receives it.
func passing(t *testing.T, to *node, word string, seen func()) string {
	var once sync.Once
	return proxy(t, to, func(in, out net.Conn) {
		go forward(in, out, func(replies []byte) []byte { return replies })
		forward(out, in, func(request []byte) []byte {
			if strings.Contains(string(request), word) {
				once.Do(seen)
			}
			return request
		})
	})
}

// kindred runs the program, which must succeed.
func kindred(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command(binary, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("kindred %q: %v\n%s", args, err, out)
	}
	return string(out)
}

// chain writes the keys 0, 1, 2 and so on, each after the previous one was acknowledged, and counts them.
type chain struct {
	acknowledged atomic.Int64
	stop         chan struct{}
	ended        chan struct{}
}

func beginChain(t *testing.T, n *node) *chain {
	c := &chain{stop: make(chan struct{}), ended: make(chan struct{})}
	writer := n.client()
	go func() {
		defer close(c.ended)
		for i := 0; ; i++ {
			for {
				select {
				case <-c.stop:
					return
				default:
				}
				if _, err := io.WriteString(writer.Conn, encode("SET", fmt.Sprint("chain", i), "v")); err != nil {
					t.Error(err)
					return
				}
				if reply, err := writer.r.reply(); err != nil {
					t.Error(err)
					return
				} else if reply == "OK" {
					break
				}
			}
			c.acknowledged.Add(1)
		}
	}()
	return c
}

func (c *chain) end() {
	close(c.stop)
	<-c.ended
}

// TestBackupAndRestore backs up a cluster that is being written to and loses a node, and restores it to another that
// also loses one. Everything acknowledged before the backup is present, and the concurrent writes form a state that a
// client could have seen.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	from := threeZones(t)
	c := from[1].client()
	for i := range 300 {
		c.want("OK", "SET", fmt.Sprint("k", i), strings.Repeat(fmt.Sprint(i), 100))
	}
	c.want("OK", "SET", "long", strings.Repeat("long", 1<<20))
	for i := range 30 {
		elements := []string{"RPUSH", "list"}
		for j := range 1000 {
			elements = append(elements, fmt.Sprint(strings.Repeat("x", 50), 1000*i+j))
		}
		c.do(elements...)
	}
	c.want("OK", "ACL", "SETUSER", "someone", "on", ">secret", "+get", "~*")
	dir := t.TempDir()
	chain := beginChain(t, from[1])
	await(t, "some writes are acknowledged", func() bool { return chain.acknowledged.Load() > 100 })
	before := chain.acknowledged.Load()
	server := passing(t, from[0], "PAGE", from[0].kill)
	wantText(t, kindred(t, "backup", dir, "-s", server), "a node was lost", "Other nodes have all acknowledged writes")
	chain.end()
	after := chain.acknowledged.Load()
	c.want("OK", "SET", "k0", "later")
	wantText(t, kindred(t, "backup", dir, "-s", from[1].address(0)), "Including data from earlier backups")
	wantText(t, kindred(t, "backup", dir, "--verify"), "2 backups", "0 damaged")

	to := threeZones(t)
	first := strings.Fields(strings.Split(kindred(t, "backup", dir, "--list"), "\n")[1])[0]
	server = passing(t, to[0], "WRITE", to[0].kill)
	kindred(t, "restore", dir, "--at", first, "-s", server)
	r := to[2].client()
	for i := range 300 {
		r.want(strings.Repeat(fmt.Sprint(i), 100), "GET", fmt.Sprint("k", i))
	}
	r.want(strings.Repeat("long", 1<<20), "GET", "long")
	r.want("30000", "LLEN", "list")
	r.want(fmt.Sprint(strings.Repeat("x", 50), 12345), "LINDEX", "list", "12345")
	wantText(t, r.do("ACL", "LIST"), "user someone on")
	there := int64(0)
	for r.do("EXISTS", fmt.Sprint("chain", there)) == "1" {
		there++
	}
	if there < before || there > after+1 {
		t.Errorf("%d of the chain are there; %d were acknowledged before the backup, and %d at its end",
			there, before, after)
	}
	for i := there; i <= after; i++ {
		r.want("0", "EXISTS", fmt.Sprint("chain", i))
	}

	// Existing data is not overwritten by accident.
	out, err := exec.Command(binary, "restore", dir, "-s", to[2].address(0)).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "the cluster has keys") {
		t.Errorf("a restore over keys: %v\n%s", err, out)
	}
	wantText(t, kindred(t, "restore", dir, "-s", to[2].address(0), "--keep", "--match", "k?"),
		"0 keys written, 10 kept")
	wantText(t, kindred(t, "restore", dir, "-s", to[2].address(0), "--replace", "--match", "k0"), "1 key written")
	r.want("later", "GET", "k0")
}

// A backup preserves siblings, and a backup of three nodes can be restored to one.
func TestBackupHasConcurrentValues(t *testing.T) {
	t.Parallel()
	from := threeZones(t, "--request-timeout", "500ms")
	c := from[0].client()
	c.want("OK", "SET", "k", "one")
	token := strings.Fields(strings.Trim(c.do("SIBLINGS", "k"), "[]"))[0]
	c.want("OK", "SET", "k", "two", "CONTEXT", token)
	c.want("OK", "SET", "k", "three", "CONTEXT", token)
	if got := c.do("SIBLINGS", "k"); !strings.Contains(got, "two") || !strings.Contains(got, "three") {
		t.Fatalf("the values are no siblings: %s", got)
	}
	dir := t.TempDir()
	kindred(t, "backup", dir, "-s", from[2].address(0))
	to := serve(t, t.TempDir())
	kindred(t, "restore", dir, "-s", to.address(0))
	to.client().want(c.do("GET", "k"), "GET", "k")
	if got := to.client().do("SIBLINGS", "k"); !strings.Contains(got, "two") || !strings.Contains(got, "three") {
		t.Errorf("after the restore there are %s", got)
	}
}

// withAStaleNode returns three nodes without repair. The first has missed a write of k.
func withAStaleNode(t *testing.T) [3]*node {
	t.Helper()
	nodes := threeZones(t, "--repair-rate", "0")
	nodes[1].client().want("OK", "QUORUM", "W", "3", "--", "SET", "k", "old")
	nodes[0].stop()
	c := nodes[1].client()
	await(t, "two nodes take a write", func() bool { return c.do("SET", "k", "new") == "OK" })
	nodes[0] = launch(t, nodes[0].port, "", nodes[0].cmd.Args[2:]...)
	nodes[0].ready()
	awaitMembers(t, nodes[:]...)
	return nodes
}

func TestANodeThatLostItsStoreDoesNotCompleteABackup(t *testing.T) {
	t.Parallel()
	nodes := withAStaleNode(t)
	nodes[2].kill()
	loseStore(t, nodes[1])
	c := nodes[0].client()
	await(t, "it is filling", func() bool { return strings.Contains(c.do("RING", "NODES"), " filling ") })
	await(t, "the backup is refused for that", func() bool {
		return strings.Contains(run(t, nil, "backup", t.TempDir(), "-s", nodes[0].address(0)).err, "is filling")
	})
}

func TestABackupDoesNotReuseWhatAnIncompleteOneHasMissed(t *testing.T) {
	t.Parallel()
	nodes, dir := withAStaleNode(t), t.TempDir()
	nodes[2].stop()
	kindred(t, "backup", dir, "--incomplete", "-s", passing(t, nodes[1], "PAGE", nodes[1].kill))
	wantText(t, serve(t, t.TempDir()).cli(0, "restore", dir).out, "The backup is incomplete")
	for i, n := range nodes[1:] {
		nodes[i+1] = launch(t, n.port, "", n.cmd.Args[2:]...)
		nodes[i+1].ready()
	}
	awaitMembers(t, nodes[:]...)
	kindred(t, "backup", dir, "-s", nodes[0].address(0))
	to := serve(t, t.TempDir())
	kindred(t, "restore", dir, "-s", to.address(0))
	to.client().want("new", "GET", "k")
}
