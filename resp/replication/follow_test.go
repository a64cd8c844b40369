package replication

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/rdb"
)

// Written data is read in order, whether or not it fits in memory, and is followed by the writer's error.
func TestSpool(t *testing.T) {
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 0))
		s := newSpool(t.TempDir(), func() int64 { return int64(seed%3) * 1000 })
		s.maxMemory = 100
		var want []byte
		for i := range 300 {
			want = append(want, bytes.Repeat([]byte{byte(i)}, rng.IntN(80))...)
		}
		over := errors.New("over")
		go func() {
			for rest := want; len(rest) > 0; {
				n := min(len(rest), 1+rng.IntN(90))
				if _, err := s.Write(rest[:n]); err != nil {
					t.Error(err)
				}
				rest = rest[n:]
			}
			s.end(over)
		}()
		got, err := io.ReadAll(s)
		if !bytes.Equal(got, want) || err != over {
			t.Fatalf("seed %d: %d bytes became %d, %v", seed, len(want), len(got), err)
		}
		s.close()
		if _, err := s.Write([]byte("x")); err == nil {
			t.Error("a closed spool takes more")
		}
	}
}

// The reader needs the disk too. With a constant lag, it would otherwise be filled by what has already been read.
func TestSpoolLeavesSpaceForItsReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const disk, total = 4000, 100_000
		var s *spool
		s = newSpool(t.TempDir(), func() int64 { return disk - s.onDisk })
		defer s.close()
		s.maxMemory = 100
		var written atomic.Int64
		go func() {
			for written.Load() < total {
				n, _ := s.Write(make([]byte, 50))
				written.Add(int64(n))
			}
		}()
		for read := int64(0); read < total; read += 50 {
			synctest.Wait()
			if lag := written.Load() - read; s.onDisk > disk/2+50 || (lag < disk/3 && written.Load() < total) {
				t.Fatalf("after %d bytes, %d are buffered and %d on disk", read, lag, s.onDisk)
			}
			if _, err := io.ReadFull(s, make([]byte, 50)); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestMastersOf(t *testing.T) {
	const nodes = `a 10.0.0.1:7000@17000,host master,nofailover - 0 1 1 connected 3-5460 5500
b 10.0.0.2:7000@17000 slave,nofailover a 0 1 1 connected
c :7001@17001 myself,master - 0 1 3 connected 5461-5499 5501-16383 [93-<-a]
d ::1:7000@17000 master,fail - 0 1 2 disconnected 0-2
e 10.0.0.5:7000@17000 master - 0 1 2 connected
`
	got, moving, err := mastersOf(nodes, "127.0.0.1:7001")
	want := "[{[::1]:7000 [[0 2]] [] d} {10.0.0.1:7000 [[3 5460] [5500 5500]] [10.0.0.2:7000] a} " +
		"{127.0.0.1:7001 [[5461 5499] [5501 16383]] [] c}]"
	if fmt.Sprint(got) != want || !moving || err != nil {
		t.Errorf("%v, %v, %v; want %s", got, moving, err, want)
	}
	for _, text := range []string{"", "a 10.0.0.1:7000@17000 master - 0 1 1 connected 0-x"} {
		if got, _, err := mastersOf(text, "127.0.0.1:7001"); err == nil {
			t.Errorf("%q: %v", text, got)
		}
	}
}

// What a server says of itself is read without a panic.
func FuzzTopology(f *testing.F) {
	f.Add("a :7001@17001 myself,master - 0 1 3 connected 0-5 7 [93-<-a]\nb h:1@2 slave a 0 1 1 connected")
	f.Add("role:master\r\nslave0:ip=10.0.0.1,port=6379\r\nsecond_repl_offset:-1")
	f.Add("10.0.0.1,26379,id,1,name,10.0.0.2,6379,1")
	f.Fuzz(func(t *testing.T, text string) {
		list, _, _ := mastersOf(text, "127.0.0.1:7001")
		for _, s := range list {
			if len(s.slots) == 0 {
				t.Errorf("%s has no slots", s.address)
			}
		}
		_, _ = serverOf(text, "127.0.0.1:7001")
		if moved := (sentinels{}).hello(text, nil); moved != "" {
			t.Errorf("the first message moves the master to %s", moved)
		}
	})
}

func TestResumeAt(t *testing.T) {
	same, promoted := server{replID: "a"}, server{replID: "b", formerID: "a", branch: 90}
	for _, c := range []struct {
		name           string
		source         server
		exact, inDoubt bool
		changed        int64
		want           position
	}{
		{"after a cut", same, true, false, 100, position{"a", 100, 2}},
		{"at another node", same, false, false, 0, position{"a", 50, 1}},
		{"within SWAPDB", same, false, true, 0, position{}},
		{"ahead of the promoted replica by pings", promoted, true, false, 90, position{"a", 90, 2}},
		{"ahead of it by a write", promoted, true, false, 91, position{"a", 100, 2}},
		{"perhaps ahead of it", promoted, false, false, 0, position{}},
	} {
		p := &Progress{ReplID: "a", Offset: 100, Safe: 50, Database: 1, InDoubt: c.inDoubt}
		if got := resumeAt(p, c.source, c.exact, 2, c.changed); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestDrained(t *testing.T) {
	const since = 10_000
	idle := Progress{Phase: command.FollowStream, ReplID: "a", Marks: "a@0", Offset: 7, Received: 7, Beat: since + 2000}
	for _, c := range []struct {
		name   string
		change func(*Progress)
		want   bool
	}{
		{"idle", func(*Progress) {}, true},
		{"not begun", func(p *Progress) { *p = Progress{Phase: command.FollowChecking} }, true},
		{"disconnected", func(p *Progress) { p.Phase, p.Error = command.FollowConnecting, "cut" }, true},
		{"disconnected before all was applied", func(p *Progress) {
			p.Phase, p.Error, p.Offset = command.FollowConnecting, "refused", 0
		}, false},
		{"disconnected in doubt", func(p *Progress) {
			p.Phase, p.Error, p.InDoubt = command.FollowConnecting, "refused", true
		}, false},
		{"taken over", func(p *Progress) { p.Phase = command.FollowConnecting }, false},
		{"behind", func(p *Progress) { p.Received++ }, false},
		{"receiving", func(p *Progress) { p.LastIO = p.Beat }, false},
		{"an old report", func(p *Progress) { p.Beat = since }, false},
		{"resharding", func(p *Progress) { p.Moving = true }, false},
		{"in a snapshot", func(p *Progress) { *p = Progress{Phase: command.FollowSnapshot, Overwrites: true} }, false},
		{"a cut snapshot", func(p *Progress) {
			p.Phase, p.Error, p.ReplID = command.FollowConnecting, "cut", ""
		}, false},
	} {
		p := idle
		c.change(&p)
		if got := drained([]Progress{p}, since); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
	if drained([]Progress{idle, {Phase: command.FollowConnecting, Error: "refused"}}, since) {
		t.Error("drained with one of two masters copied")
	}
}

func TestBackoff(t *testing.T) {
	b := newPauses()
	after := func(a attempt) time.Duration {
		a.err = io.EOF
		return b.after(a)
	}
	var got []time.Duration
	for _, a := range []attempt{{}, {}, {full: true}, {full: true, advanced: true}, {full: true}, {advanced: true}} {
		got = append(got, after(a))
	}
	if want := "[100ms 200ms 400ms 2s 4s 100ms]"; fmt.Sprint(got) != want {
		t.Errorf("%v, want %s", got, want)
	}
	for range 100 {
		after(attempt{full: true})
	}
	if connection, snapshot := after(attempt{}), after(attempt{full: true}); connection != 5*time.Second ||
		snapshot != time.Minute {
		t.Errorf("the longest pauses are %v and %v", connection, snapshot)
	}
	for err, want := range map[error]bool{
		io.ErrUnexpectedEOF: false, refusal("LOADING"): false, refusal("NOMASTERLINK"): false,
		refusal("WRONGPASS"): true, fmt.Errorf("snapshot: %w", rdb.ErrFormat): true, errWritten: true,
	} {
		if permanent(err) != want {
			t.Errorf("%v: permanent is not %v", err, want)
		}
	}
}

func TestFlushedSlots(t *testing.T) {
	for line, want := range map[string]string{
		"FLUSHALL ASYNC": "[[0 9] [20 29]] true", "TRIMSLOTS RANGES 2 5 21 40 50": "[[5 9] [20 21]] true",
		"CLUSTER FLUSHSLOT 15": "[] true", "SFLUSH 1 2 SYNC": "[[1 2]] true", "SET a 1": "[] false",
	} {
		slots, ok := flushedSlots(slotRanges{{0, 9}, {20, 29}}, bytes.Fields([]byte(line)))
		if got := fmt.Sprint(slots, ok); got != want || (ok && slots == nil) { // nil would be all slots
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

func TestSnapshotHead(t *testing.T) {
	for text, want := range map[string]string{
		"\n\n$12\r\nREDIS": "12 7", "$EOF:abc\r\n": "EOF:abc 10", "-LOADING\r\n": "error", "\n\n": "error",
	} {
		head, before, err := snapshotHead(bufio.NewReader(strings.NewReader(text)))
		got := fmt.Sprint(head, " ", before)
		if err != nil {
			got = "error"
		}
		if got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}
