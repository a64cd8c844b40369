package server

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/server/config"
)

func TestSocketFile(t *testing.T) {
	dir, err := os.MkdirTemp("", "socket") // t.TempDir may exceed the maximum length of a socket path
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	c := &config.Config{UnixSocket: filepath.Join(dir, "s"), UnixSocketPerm: 0o700}
	listen := func() *socketFile {
		t.Helper()
		f, err := listenFile(c)
		if err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(c.UnixSocket); err != nil || info.Mode().Perm() != 0o700 {
			t.Errorf("the file has mode %v, %v", info.Mode(), err)
		}
		return f
	}
	first := listen()
	if _, err := listenFile(c); err == nil || !strings.Contains(err.Error(), "another process listens") {
		t.Errorf("a second node: %v", err)
	}
	first.Close() // the file is left behind, as by a process that was killed
	second := listen()
	first.remove()
	conn, err := net.Dial("unix", c.UnixSocket)
	if err != nil {
		t.Fatalf("the file of a node that has come since was removed: %v", err)
	}
	conn.Close()
	second.Close()
	second.remove()
	if err := os.WriteFile(c.UnixSocket, []byte("precious"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := listenFile(c); err == nil {
		t.Error("a file that is no socket was replaced")
	}
	(*socketFile)(nil).remove()
}
