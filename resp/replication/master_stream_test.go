package replication

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// pagingCluster has one value, which is too long for one message between nodes.
type pagingCluster struct {
	command.Cluster
	breaksOff bool
	open      int // remainders that have not been closed
}

func (p *pagingCluster) Execute(batch []*cluster.Command, _ func()) bool {
	for _, c := range batch {
		if c.Mode&cluster.Paged == 0 {
			c.Err = errors.New("the message is too large")
			continue
		}
		c.Reply, c.Remainder = []byte("*5\r\n$1\r\n7\r\n$1\r\n8\r\n$1\r\n1\r\n$1\r\n0\r\n$6\r\nabc"), p
		p.open++
	}
	return true
}

func (p *pagingCluster) Next() ([]byte, error) {
	if p.breaksOff {
		return nil, io.ErrUnexpectedEOF
	}
	return []byte("def\r\n"), nil
}

func (p *pagingCluster) Close() { p.open-- }

func TestAStaleKeyIsReadInPages(t *testing.T) {
	var log bytes.Buffer
	c := &pagingCluster{breaksOff: true}
	h := &command.Handler{Options: command.Options{Cluster: c, Logger: slog.New(slog.NewTextHandler(&log, nil))}}
	h.Now = time.Now
	s := &stream{h: h, mirror: newMirror()}
	s.mirror.invalidate(object.Key{Name: "long"}, 1)
	for range 3 {
		if s.readStale() {
			t.Fatal("a value that breaks off counts as read")
		}
	}
	if strings.Count(log.String(), "long") != 1 {
		t.Errorf("want the key once in the log:\n%s", &log)
	}
	c.breaksOff = false
	if !s.readStale() {
		t.Fatal("the key is not read")
	}
	if effect := s.mirror.queue.first().Changes[0].Effect; !bytes.Contains(effect, []byte("$6\r\nabcdef\r\n")) {
		t.Errorf("%q is sent", effect)
	}
	if c.open != 0 {
		t.Errorf("%d remainders are left open", c.open)
	}
}
