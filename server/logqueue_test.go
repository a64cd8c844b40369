package server

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
)

// gatedWriter blocks until open is closed.
type gatedWriter struct {
	open chan struct{}
	text bytes.Buffer
}

func (w *gatedWriter) Write(b []byte) (int, error) {
	<-w.open
	return w.text.Write(b)
}

// A blocked destination blocks neither writers nor the exit. It gets the newest lines later, and the number of the
// others. From then on each line is written before Write returns.
func TestLogQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &gatedWriter{open: make(chan struct{})}
		q := &logQueue{out: out}
		const size, lost = 1024, 7
		line := func(i int) string { return fmt.Sprintf("%*d\n", size-1, i) }
		var kept string
		for i := range 1 + lost + maxLogBytes/size {
			fmt.Fprint(q, line(i))
			if i > lost {
				kept += line(i)
			}
		}
		q.flush()
		close(out.open)
		q.flush()
		got := strings.SplitAfterN(out.text.String(), "\n", 3)
		if len(got) != 3 || got[0] != line(0) || !strings.HasSuffix(got[1], "dropped\" lines=7\n") || got[2] != kept {
			t.Errorf("the log has %.1200q", got)
		}
		out.text.Reset()
		if fmt.Fprint(q, "last words"); out.text.String() != "last words" {
			t.Errorf("after Write, the log has %q", out.text.String())
		}
	})
}
