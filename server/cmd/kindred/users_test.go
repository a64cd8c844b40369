package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/acl"
)

// TestUsers starts a node with users from its configuration file, changes them, and restarts it with both the old file
// and the one from CONFIG REWRITE.
func TestUsers(t *testing.T) {
	t.Parallel()
	dir, file := t.TempDir(), writeFile(t, "user alice on >pw ~a* +@all\nuser bob on nopass +ping\n")
	port := strconv.Itoa(freePort(t))
	start := func() *node {
		p, _ := strconv.Atoi(port)
		n := launch(t, p, "", file, "--port", port, "--dir", dir)
		n.ready()
		return n
	}
	n := start()
	c, alice := n.client(), n.client()
	alice.want("OK", "AUTH", "alice", "pw")
	alice.want("OK", "SET", "a", "1")
	alice.want("-NOPERM No permissions to access a key", "GET", "b")
	c.want("2", "ACL", "DELUSER", "alice", "bob")
	if reply, err := alice.r.reply(); err == nil {
		t.Errorf("the connection of a user that was removed got %q", reply)
	}
	n.stop()

	n = start()
	c = n.client()
	c.want("-WRONGPASS invalid username-password pair or user is disabled.", "AUTH", "bob", "x")
	c.want("OK", "ACL", "SETUSER", "carol", "on", ">geheim", "allkeys", "+get")
	c.want("OK", "CONFIG", "REWRITE")
	text, err := os.ReadFile(file)
	if err != nil || !strings.Contains(string(text), "user carol on") || strings.Contains(string(text), "alice") ||
		strings.Contains(string(text), "geheim") {
		t.Errorf("the file is %s, %v", text, err)
	}
	c.want("OK", "CONFIG", "SET", "requirepass", "locked")
	n.stop()
	n = start()
	c = n.client()
	c.want("-NOAUTH Authentication required.", "GET", "a")
	c.want("OK", "AUTH", "carol", "geheim")
	c.want("1", "GET", "a")
	if strings.Contains(n.log.String(), "geheim") {
		t.Error("a password is in the log")
	}
}

// serveTLS starts a node that requires TLS, and returns a configuration that trusts its certificate. Clients may use
// that certificate too.
func serveTLS(t *testing.T, auth string) (*node, *tls.Config) {
	t.Helper()
	dir := t.TempDir()
	cert, key := testkit.PEM(t, "127.0.0.1")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cert)
	for name, text := range map[string][]byte{"cert.pem": cert, "key.pem": key} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	port := freePort(t)
	n := launch(t, port, "", "--port", "0", "--tls-port", strconv.Itoa(port), "--dir", filepath.Join(dir, "data"),
		"--tls-auth-clients", auth, "--tls-ca-cert-file", filepath.Join(dir, "cert.pem"),
		"--tls-cert-file", filepath.Join(dir, "cert.pem"), "--tls-key-file", filepath.Join(dir, "key.pem"))
	n.ready()
	own, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	return n, &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{own}}
}

// TestServesTLS has one TLS-only port, and others that accept both TLS and plaintext.
func TestServesTLS(t *testing.T) {
	t.Parallel()
	n, trust := serveTLS(t, "no")
	for _, offset := range []int{0, clusterPort} {
		conn, err := tls.Dial("tcp", n.address(offset), trust)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(conn, "PING\r\n"); err != nil {
			t.Fatal(err)
		}
		if line, err := bufio.NewReader(conn).ReadString('\n'); line != "+PONG\r\n" {
			t.Errorf("port+%d answers %q, %v", offset, line, err)
		}
		conn.Close()
		clear := dial(t, n.address(offset))
		if _, err := io.WriteString(clear.Conn, "PING\r\n"); err == nil {
			if reply, err := clear.r.reply(); err == nil {
				t.Errorf("port+%d answers %q in the clear", offset, reply)
			}
		}
	}
}

// A node that has not met its cluster lets no client past the password, whether that is in its file or in the cluster.
func TestJoiningNodeKeepsThePassword(t *testing.T) {
	t.Parallel()
	const noAuth = "-NOAUTH Authentication required."
	users := []string{"--aclfile", writeFile(t, "user default on >pw ~* &* +@all\n")}
	seed := &node{port: freePort(t)}
	configured, bare := serve(t, "", append(users, joining(seed)...)...), serve(t, "", joining(seed)...)
	member, early := configured.client(), bare.client()
	member.want(noAuth, "PING")
	member.want("OK", "AUTH", "pw")
	early.want("PONG", "PING")

	launchProgram(t, binary, seed.port, "", users...)
	await(t, "the client with the password is served", func() bool { return member.do("SET", "k", "v") == "OK" })
	if reply, err := early.r.reply(); err == nil || os.IsTimeout(err) {
		t.Errorf("the connection without the password stays open: %q, %v", reply, err)
	}
	bare.client().want(noAuth, "GET", "k")
}

func TestACLFilesOfOtherServers(t *testing.T) {
	t.Parallel()
	for _, server := range []testkit.Server{testkit.Redis7, testkit.Redis8, testkit.Valkey} {
		file := writeFile(t, "")
		from := source(t, server, t.TempDir(), "--aclfile", file).client()
		from.want("OK", "ACL", "SETUSER", "app", "on", ">pw", "~a*", "+@write", "(~b* +exists)")
		from.want("OK", "ACL", "SAVE")
		c := serve(t, "", "--aclfile", file).client()
		c.want("OK", "AUTH", "app", "pw")
		c.want("OK", "SET", "a", "1")
		c.want("0", "EXISTS", "b")
		wantText(t, c.do("SET", "b", "1"), "NOPERM")
	}
}

func TestAUserWhoseLineIsRemovedIsLogged(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := serve(t, dir, "--aclfile", writeFile(t, "user kept on nopass\nuser former on nopass\n"))
	n.client().want("OK", "ACL", "SETUSER", "added")
	n.kill()
	n = serve(t, dir, "--aclfile", writeFile(t, "user kept on nopass\n"))
	await(t, "the log names it alone", func() bool { return n.logged("users=[former]") })
}

func TestRestoreDeletesAUserWhoseLineRemains(t *testing.T) {
	t.Parallel()
	const file = "user fired on >pw ~* &* +@all\nuser kept on nopass\n"
	lost, folder := serveFile(t, file), t.TempDir()
	lost.client().want("1", "ACL", "DELUSER", "fired")
	lost.cli(0, "backup", folder)
	n := serveFile(t, file+"user later on nopass\n")
	n.cli(0, "restore", folder, "--user", "fired", "--password", "pw")
	n.client().want("[default kept later]", "ACL", "USERS")
}

// A change that builds on no users would replace the cluster's, and a saved file would lose its lines.
func TestNodeWithoutTheUsersDoesNotChangeThem(t *testing.T) {
	t.Parallel()
	const line = "user app on >first ~* +@all\n"
	seed, file := &node{port: freePort(t)}, writeFile(t, line)
	n := serve(t, "", append(joining(seed), "--aclfile", file)...)
	c := n.client()
	for _, command := range [][]string{
		{"ACL", "SETUSER", "app", ">second"}, {"ACL", "DELUSER", "app"}, {"ACL", "SAVE"}, {"ACL", "LOAD"},
		{"CONFIG", "REWRITE"}, {"CONFIG", "SET", "requirepass", "x"},
	} {
		wantText(t, c.do(command...), "-CLUSTERDOWN this node has not met its cluster")
	}
	c.want("[requirepass ]", "CONFIG", "GET", "requirepass")
	if text, err := os.ReadFile(file); string(text) != line {
		t.Fatalf("the file is %q, %v", text, err)
	}
	launchProgram(t, binary, seed.port, "")
	await(t, "it has the user", func() bool { return c.do("ACL", "USERS") == "[app default]" })
	c.want("1", "ACL", "DELUSER", "app")
}

func TestMemberThatRestartsAloneLocksAUserOut(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a := serve(t, dir)
	b := serve(t, t.TempDir(), joining(a)...)
	awaitMembers(t, a, b)
	a.client().want("OK", "ACL", "SETUSER", "app", "on", "nopass")
	b.kill()
	a.kill()
	a = launchProgram(t, binary, a.port, dir)
	a.ready()
	a.client().want("1", "ACL", "DELUSER", "app")
}

// A line without a marker would undo a later ACL DELUSER at the next start.
func TestRewriteMarksTheLinesThatItWrites(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "")
	port := freePort(t)
	n := launch(t, port, "", append([]string{file}, basics(port, t.TempDir())...)...)
	n.ready()
	c, other := n.client(), n.client()
	c.want("OK", "ACL", "SETUSER", "app")
	for i := range 50 {
		var change sync.WaitGroup
		change.Go(func() {
			for _, key := range []string{"~a", "~b"} {
				other.do("ACL", "SETUSER", "app", "resetkeys", key+strconv.Itoa(i))
			}
		})
		c.want("OK", "CONFIG", "REWRITE")
		change.Wait()
		text, err := os.ReadFile(file)
		_, line, _ := strings.Cut(string(text), "user ")
		if !strings.Contains(c.do("BACKUP", "SETTINGS"), "userline/"+acl.HashPassword(strings.TrimSpace(line))) {
			t.Fatalf("no marker for %q; error %v", line, err)
		}
	}
}

// Under allchannels the line restates the default user, and is ignored.
func TestNewChannelDefaultKeepsAChangedDefaultUser(t *testing.T) {
	t.Parallel()
	restartedAfter := func(command ...string) *client {
		dir := t.TempDir()
		start := func(channels string) *node {
			port := freePort(t)
			file := writeFile(t, "user default on nopass ~* +@all\nacl-pubsub-default "+channels+"\n")
			n := launch(t, port, "", append([]string{file}, basics(port, dir)...)...)
			n.ready()
			return n
		}
		n := start("allchannels")
		n.client().do(command...)
		n.stop()
		return start("resetchannels").client()
	}
	wantText(t, restartedAfter("ACL", "SETUSER", "default", ">pw").do("GET", "k"), "NOAUTH")
	wantText(t, restartedAfter("PING").do("PUBLISH", "c", "m"), "NOPERM")
}

func TestLineKeepsThePasswordOfARemovedRequirePass(t *testing.T) {
	t.Parallel()
	const line = "user default on >pw ~* +@all\n"
	for _, later := range []string{line, line + "acl-pubsub-default allchannels\n"} {
		dir := t.TempDir()
		for _, text := range []string{"requirepass pw\n" + line + "acl-pubsub-default allchannels\n", later} {
			port := freePort(t)
			n := launch(t, port, "", append([]string{writeFile(t, text)}, basics(port, dir)...)...)
			n.ready()
			wantText(t, n.client().do("GET", "k"), "NOAUTH")
			n.stop()
		}
	}
}

// The node joins an empty cluster sooner than it receives many megabytes of functions.
func TestReadyNodeChangesUsers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	seed := serve(t, dir)
	for i := range 30 {
		name := "f" + strconv.Itoa(i)
		seed.client().want(name, "FUNCTION", "LOAD",
			"#!lua name="+name+"\nredis.register_function('"+name+"', function() end) --"+strings.Repeat("x", 1<<20))
	}
	seed.stop()
	n := serve(t, "", joining(seed)...)
	c := n.client()
	launchProgram(t, binary, seed.port, dir)
	await(t, "the node is ready", func() bool { return status(t, n, "/readyz") == 200 })
	c.want("OK", "ACL", "SETUSER", "app")
}
