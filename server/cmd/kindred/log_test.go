package main

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// fullPipe returns the writing end of a pipe that is full, and that nobody reads.
func fullPipe(t *testing.T) *os.File {
	t.Helper()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = reader.Close(), writer.Close() })
	raw, err := writer.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) {
			for full := error(nil); full == nil; { // os.Pipe does not block
				_, full = syscall.Write(int(fd), []byte{'x'})
			}
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return writer
}

// A node whose log is blocked starts, serves and stops, and exits if it cannot start.
func TestBlockedLog(t *testing.T) {
	t.Parallel()
	port, dir := freePort(t), t.TempDir()
	blocked := func(c *exec.Cmd) { c.Stderr = fullPipe(t) }
	n := launchIn(t, port, blocked, basics(port, dir)...)
	await(t, "the node takes clients", func() bool { return !refusesConnections(n.address(0)) })
	n.client().want("OK", "SET", "k", "v")
	other := freePort(t)
	if code := launchIn(t, other, blocked, basics(other, dir)...).wait(); code != 1 {
		t.Errorf("with a directory in use, the exit code is %d", code)
	}
	n.stop()
}
