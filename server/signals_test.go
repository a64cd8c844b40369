//go:build unix

package server

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kindredkv/kindred/server/config"
)

// After Run, SIGTERM ends the process. The test runs itself as that process.
func TestRunRemovesItsSignalHandlers(t *testing.T) {
	const child = "KINDRED_TEST_SIGNALS"
	if os.Getenv(child) == "" {
		cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), child+"=1")
		if out, err := cmd.CombinedOutput(); err == nil || err.Error() != "signal: terminated" {
			t.Errorf("%v: %s", err, out)
		}
		return
	}
	failed := errors.New("no seams")
	seams := func(*config.Config) (Seams, error) { return Seams{}, failed }
	if err := RunOn(seams, nil, strings.NewReader(""), io.Discard, "test"); !errors.Is(err, failed) {
		t.Fatal(err)
	}
	if signal.Ignored(syscall.SIGPIPE) {
		t.Fatal("SIGPIPE is ignored")
	}
	if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Minute) // the signal is asynchronous, and ends this wait
}
