//go:build linux

package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// Clients may list the running nodes at any time, including while a node's exit is being checked.
func TestANodeEndsWhileClientsLookForOne(t *testing.T) {
	for _, c := range []struct{ name, mayStop, want string }{
		{"for a reason that it may have", "an old copy", "node 0 stopped, saying why: an old copy"},
		{"for another reason", "no space left", "VIOLATION: a node that nobody stopped ended"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out strings.Builder
			w := &harness{out: &out}
			n := &node{w: w, logFile: filepath.Join(t.TempDir(), "log")}
			w.nodes = []*node{n}
			if err := os.WriteFile(n.logFile, []byte("the store was put back to an old copy\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			n.mayStop(c.mayStop)
			judged := make(chan struct{})
			var client sync.WaitGroup
			client.Go(func() {
				for {
					select {
					case <-judged:
						return
					default:
						w.running()
					}
				}
			})
			go func() {
				defer close(judged)
				for range 2000 {
					n.ended(nil, errors.New("exit status 1"))
				}
			}()
			select {
			case <-judged:
			case <-time.After(30 * time.Second):
				t.Fatal("the judge and the client wait for each other")
			}
			client.Wait()
			if !strings.Contains(out.String(), c.want) {
				t.Errorf("the run does not say %q", c.want)
			}
		})
	}
}
