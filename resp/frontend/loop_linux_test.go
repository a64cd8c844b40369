package frontend

import (
	"bytes"
	"net"
	"sync/atomic"
	"testing"
)

// sink is a handler that counts commands, and replies only to the last.
type sink struct {
	*tester
	inRound, mostInRound atomic.Int64
}

func (h *sink) Serve(s *Session, batch [][][]byte, _ func()) bool {
	h.mostInRound.Store(max(h.mostInRound.Load(), h.inRound.Add(int64(len(batch)))))
	if string(batch[len(batch)-1][0]) == "LAST" {
		s.Out.SimpleString("OK")
	}
	return true
}

func TestAFastClientGetsABoundedShareOfEachRound(t *testing.T) {
	h := &sink{tester: newTester()}
	s := NewServer(Options{
		Handler: h, Limits: DefaultLimits(), Loops: 1, Hold: func() { h.inRound.Store(0) }, Release: func() {},
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = s.Serve(l, Single) }() // it ends with Shutdown
	const command, commands = "PING\r\n", 4 << 20
	c := connect(t, l.Addr().String())
	c.send("%sLAST\r\n", bytes.Repeat([]byte(command), commands))
	c.expect("+OK\r\n")
	c.Close()
	if err := s.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	const turns = 2 // one for its event, and one among the connections that are still readable
	if got, most := h.mostInRound.Load(), int64(turns*maxReadsPerRound*chunkSize/len(command)+1); got > most {
		t.Errorf("%d commands were served in one round, want at most %d", got, most)
	}
}
