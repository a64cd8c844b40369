package testkit

import (
	"bufio"
	"cmp"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Server is a version of Redis or Valkey.
type Server struct {
	name     string
	variable string // the environment variable with the path of its program
	program  string // looked up in PATH when the variable is not set; "" for none
}

// The servers that Kindred is compared with.
var (
	Redis7 = Server{name: "redis-7.0", variable: "KINDRED_REDIS7", program: "redis-server"}
	Redis8 = Server{name: "redis-8.8", variable: "KINDRED_REDIS8"}
	Valkey = Server{name: "valkey-9.1", variable: "KINDRED_VALKEY"}

	All = []Server{Redis7, Redis8, Valkey}
)

func (s Server) String() string { return s.name }

// Path returns the server's program. It skips the test when there is none, and fails it when the variable is wrong.
func (s Server) Path(t testing.TB) string {
	t.Helper()
	named := os.Getenv(s.variable)
	path, err := exec.LookPath(cmp.Or(named, s.program))
	if err != nil && named != "" {
		t.Fatalf("%s: %v", s.variable, err)
	}
	if err != nil {
		t.Skipf("no %s to compare with: set %s to its program", s, s.variable) // the tests need only Go
	}
	return path
}

// NeedRedis skips a test where no redis-server is installed.
func NeedRedis(t testing.TB) {
	t.Helper()
	Redis7.Path(t)
}

// StartRedis is Redis7.Start.
func StartRedis(t testing.TB, flags ...string) (socket string) {
	t.Helper()
	return Redis7.Start(t, flags...)
}

// Start starts an empty server that runs until the end of the test, and returns the Unix socket that it listens on.
func (s Server) Start(t testing.TB, flags ...string) (socket string) {
	t.Helper()
	program := s.Path(t)
	dir, err := os.MkdirTemp("", "redis") // t.TempDir may be too long for a socket path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	socket = filepath.Join(dir, "socket")
	basics := []string{"--port", "0", "--unixsocket", socket, "--save", "", "--dir", dir}
	cmd := exec.Command(program, append(basics, flags...)...)
	output, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // the end of the process is all that matters
		_ = cmd.Wait()
	})
	log := bufio.NewScanner(output)
	// versions word it differently
	for log.Scan() && !strings.Contains(strings.ToLower(log.Text()), "ready to accept connections") {
	}
	go func() { _, _ = io.Copy(io.Discard, output) }()
	return socket
}
