package clustertest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// TestScripts runs the scenarios in testdata. A script describes a cluster and then one event per line:
//
//	cluster nodes=5 n=3 r=2 w=2   starts the cluster and must come first. repair=1 sets the repair rate in MB per
//	                              second (default: paused); hintbytes=4000 and hintage=60 limit hints, in bytes
//	                              and seconds
//	@k.1 SET k v                  sends a command to a node; the following lines that begin with '>' are the
//	> OK                          expected reply as redis-cli shows it, one line per element
//	go @k.1 SET k v               sends a command without waiting for the reply
//	await                         waits for the oldest command sent with go; its reply follows
//	keep NAME                     saves the first line of the last reply as $NAME
//	partition @k.1 @4             silently cuts these nodes off from all others
//	heal                          heals all cuts
//	cut @k.1 @k.3                 holds back traffic from the first node to the second
//	delay @k.1 50ms               delays the node's outgoing traffic
//	crash @k.1                    cuts the node's power, so that it loses unsynced data
//	stop @k.1, start @k.1         shuts the node down cleanly; starts it again
//	copy @k.1, restore @k.1       copies the disk of a stopped node; restores the copy
//	failed @k.1                   waits until its store has failed, which ends the node
//	damage @k.1 MANIFEST-         overwrites the beginning of the store files with this prefix
//	lose @k.1 MANIFEST-           removes those files
//	aside @k.1                    asserts that its last start quarantined its store
//	free @k.1 1                   sets its free disk space in MB, which it notices when it starts
//	wipe @k.1                     empties the disk of a stopped node
//	clock @k.1 -10s               sets its clock offset
//	refuses @k.2 @k.1             asserts that the first is not connected to the second, whose clock is ahead
//	forget @k.1 k                 drops the key from its store, as after a handoff
//	wait 3s                       lets time pass
//	connected                     waits until all running nodes are connected
//	holds @k.1 k value            asserts the value in the node's own store; '-' for none
//	equal k                       waits until all primaries of k are equal
//	kept @k.4 k value             asserts the value of the node's hint for the key; '-' for none
//	hints @k.4 7                  asserts the node's number of hints
//	hintrate 0                    sets the rate of hinted handoff in MB per second
//	delivered                     waits until no running node has hints
//	tombstones 7                  asserts the total number of tombstones on all running nodes
//	alike                         waits until all running nodes have equal trees for the slots they share
//	fill @k.1 100 v               sets key-0 to key-99 to v-0 to v-99 at a node, or deletes them if v is '-';
//	                              an optional last number is the W to use
//	show @k.1 100 3               reads back the last fill at a node with R=3
//	count 100                     asserts that every running primary's own store has the last fill
//
// script_ring_test.go has the events that change the ring. A node is written as @ and its number, or as @KEY.N for the
// Nth node of the key's preference list.
func TestScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scripts", err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".txt")
		if underRace && !slices.Contains(raced, name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				s := &script{t: t, kept: map[string]string{}}
				defer s.close()
				s.run(strings.Split(string(text), "\n"))
			})
		})
	}
}

// raced lists the scripts that run under the race detector. One per mechanism is enough, because it detects races
// whatever their outcome.
var raced = []string{
	"anti_entropy", "blocked", "blocked_coordinator", "blocked_stream", "coordinator_killed", "expired_away",
	"failover", "flush_away", "hints", "hints_restart", "join_dies", "leave_restarted", "leave_claimant",
	"lost_and_gone", "read_repair", "removed_returns", "replace", "siblings", "swapdb",
}

type script struct {
	t       *testing.T
	c       *clients
	line    int
	reply   []string
	kept    map[string]string
	pending []chan []string // the replies to the commands sent by go

	copied Image
	fills  string // what fill wrote last
}

func (s *script) close() {
	if s.c != nil {
		s.c.Close()
	}
}

func (s *script) fatalf(format string, args ...any) {
	s.t.Helper()
	s.t.Fatalf("line %d: %s", s.line, fmt.Sprintf(format, args...))
}

func (s *script) run(lines []string) {
	for i := 0; i < len(lines); i++ {
		s.line = i + 1
		line := strings.TrimSpace(lines[i])
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		s.event(strings.Fields(line))
		var want []string
		for i+1 < len(lines) && strings.HasPrefix(lines[i+1], ">") {
			i++
			want = append(want, s.expand(strings.TrimPrefix(lines[i], "> ")))
		}
		if want != nil && !match(s.reply, want) {
			s.fatalf("%s\nreply:\n  %s\nwant:\n  %s", line, strings.Join(s.reply, "\n  "), strings.Join(want, "\n  "))
		}
	}
}

// match compares a reply with the expected one, in which '*' at the end of a line matches anything.
func match(reply, want []string) bool {
	if len(reply) != len(want) {
		return false
	}
	for i := range want {
		prefix, open := strings.CutSuffix(want[i], "*")
		if reply[i] != want[i] && !(open && strings.HasPrefix(reply[i], prefix)) {
			return false
		}
	}
	return true
}

func (s *script) expand(word string) string {
	for name, value := range s.kept {
		word = strings.ReplaceAll(word, "$"+name, value)
	}
	return word
}

func (s *script) event(words []string) {
	for i := range words {
		words[i] = s.expand(words[i])
	}
	switch name := words[0]; name {
	case "cluster":
		s.start(words[1:])
	case "go":
		node, away := s.node(words[1]), make(chan []string, 1)
		s.pending = append(s.pending, away)
		go func() { away <- s.c.do(node, words[2:]) }()
		synctest.Wait()
	case "await":
		select {
		case s.reply = <-s.pending[0]:
			s.pending = s.pending[1:]
		case <-time.After(awaitLimit):
			s.fatalf("no reply")
		}
	case "keep":
		s.kept[words[1]] = s.reply[0]
	case "partition":
		s.partition(words[1:])
	case "heal":
		s.c.Net.HealAll()
	case "cut":
		s.c.Net.Cut(s.c.Nodes[s.node(words[1])].Host, s.c.Nodes[s.node(words[2])].Host, memnet.Silent)
	case "delay":
		for _, n := range s.c.Nodes {
			s.c.Net.SetDelay(s.c.Nodes[s.node(words[1])].Host, n.Host, s.duration(words[2]))
		}
	case "crash":
		s.c.Crash(s.node(words[1]))
	case "stop":
		s.c.Stop(s.node(words[1]))
	case "start":
		s.c.Start(s.node(words[1]))
	case "copy":
		s.copied = s.c.Image(s.node(words[1]))
	case "restore":
		s.c.Restore(s.node(words[1]), s.copied)
	case "failed":
		i := s.node(words[1])
		s.c.Await("failed", s.c.Nodes[i].Failed)
		s.c.Crash(i)
	case "damage":
		if s.c.Damage(s.node(words[1]), words[2]) == 0 {
			s.fatalf("there is no such file")
		}
	case "lose":
		if s.c.Lose(s.node(words[1]), words[2]) == 0 {
			s.fatalf("there is no such file")
		}
	case "aside":
		if s.c.Nodes[s.node(words[1])].Quarantined() == "" {
			s.fatalf("nothing was quarantined")
		}
	case "free":
		s.c.SetFree(s.node(words[1]), uint64(s.number(words[2]))<<20)
	case "wipe":
		s.c.Empty(s.node(words[1]))
	case "clock":
		s.c.SetClock(s.node(words[1]), s.duration(words[2]))
	case "refuses":
		i, j := s.node(words[1]), s.node(words[2])
		if peer := s.c.Nodes[i].Status().Nodes[s.c.position(i, j)]; peer.Alive || peer.ClockAhead == 0 {
			s.fatalf("%s is alive %v, its clock %s ahead", words[2], peer.Alive, peer.ClockAhead)
		}
	case "forget":
		s.c.forget(s.node(words[1]), words[2])
	case "wait":
		time.Sleep(s.duration(words[1])) // of fake time, as the script says
	case "connected":
		s.c.AwaitConnected()
	case "holds":
		if got := s.c.holds(s.node(words[1]), words[2]); got != words[3] {
			s.fatalf("%s holds %q of %s, want %q", words[1], got, words[2], words[3])
		}
	case "equal":
		s.awaitEqual(words[1])
	case "alike":
		s.c.Await("alike", s.c.alike)
	case "kept":
		if got := s.c.kept(s.node(words[1]), words[2]); got != words[3] {
			s.fatalf("%s keeps %q of %s, want %q", words[1], got, words[2], words[3])
		}
	case "hints":
		if got := s.c.Nodes[s.node(words[1])].HintStatus().Keys; got != int64(s.number(words[2])) {
			s.fatalf("%s keeps %d hints", words[1], got)
		}
	case "hintrate":
		s.c.hintRate.Store(int64(s.number(words[1])) << 20)
	case "delivered":
		s.c.Await("delivered", s.c.delivered)
	case "tombstones":
		if got := s.c.tombstones(); got != int64(s.number(words[1])) {
			s.fatalf("there are %d tombstones", got)
		}
	case "fill":
		s.fill(s.node(words[1]), s.number(words[2]), words[3], words[4:])
	case "show":
		s.show(s.node(words[1]), s.number(words[2]), words[3])
	case "count":
		s.count(s.number(words[1]))
	default:
		if s.ringEvent(words) {
			return
		}
		if !strings.HasPrefix(name, "@") {
			s.fatalf("unknown event %q", name)
		}
		s.reply = s.c.do(s.node(name), words[1:])
		synctest.Wait() // read repair skips a slot while a write to it is finishing
	}
}

func (s *script) start(words []string) {
	config := DefaultConfig()
	for _, w := range words {
		name, value, _ := strings.Cut(w, "=")
		n, err := strconv.Atoi(value)
		if err != nil {
			s.fatalf("%s: %v", w, err)
		}
		switch name {
		case "nodes":
			config.Nodes = n
		case "repair":
			config.RepairRate = int64(n) << 20
		case "hintbytes":
			config.HintBytes = int64(n)
		case "hintage":
			config.HintAge = time.Duration(n) * time.Second
		case "n":
			config.Replicas = n
		case "r":
			config.Settings.Quorum.R = uint8(n)
		case "w":
			config.Settings.Quorum.W = uint8(n)
		default:
			s.fatalf("unknown setting %q", name)
		}
	}
	s.c = newClients(s.t, config)
}

// node is the index of the node that a word names.
func (s *script) node(word string) int {
	name, ok := strings.CutPrefix(word, "@")
	if !ok {
		s.fatalf("%q names no node", word)
	}
	key, nth, ok := strings.Cut(name, ".")
	if !ok {
		n, err := strconv.Atoi(name)
		if err != nil || n >= len(s.c.Nodes) {
			s.fatalf("there is no node %q", word)
		}
		return n
	}
	n, err := strconv.Atoi(nth)
	if err != nil || n < 1 || n > len(s.c.Nodes) {
		s.fatalf("there is no node %q", word)
	}
	return s.c.preferred(key)[n-1]
}

func (s *script) number(word string) int {
	n, err := strconv.Atoi(word)
	if err != nil {
		s.fatalf("%v", err)
	}
	return n
}

func (s *script) fill(node, n int, value string, w []string) {
	s.fills = value
	for i := range n {
		args := []string{"SET", fmt.Sprint("key-", i), fmt.Sprint(value, "-", i)}
		if value == "-" {
			args = []string{"DEL", args[1]}
		}
		if len(w) > 0 {
			args = append([]string{"QUORUM", "W", w[0], "--"}, args...)
		}
		if reply := s.c.do(node, args)[0]; strings.HasPrefix(reply, "(error)") {
			s.fatalf("%s: %s", strings.Join(args, " "), reply)
		}
	}
}

// show reads what fill wrote.
func (s *script) show(node, n int, r string) {
	for i := range n {
		key, want := fmt.Sprint("key-", i), fmt.Sprint(s.fills, "-", i)
		if s.fills == "-" {
			want = "(nil)"
		}
		if got := s.c.do(node, []string{"QUORUM", "R", r, "--", "GET", key}); got[0] != want {
			s.fatalf("GET %s answers %q, want %q", key, got[0], want)
		}
	}
}

// count checks the last fill directly in the primaries' stores, because a read could repair them.
func (s *script) count(n int) {
	for i := range n {
		key, want := fmt.Sprint("key-", i), fmt.Sprint(s.fills, "-", i)
		if s.fills == "-" {
			want = "-"
		}
		for _, node := range s.c.preferred(key)[:s.c.config.Replicas] {
			if !s.c.Nodes[node].running {
				continue
			}
			if got := s.c.holds(node, key); got != want {
				s.fatalf("@%d holds %q of %s, want %q", node, got, key, want)
			}
		}
	}
}

func (s *script) duration(word string) time.Duration {
	d, err := time.ParseDuration(word)
	if err != nil {
		s.fatalf("%v", err)
	}
	return d
}

func (s *script) partition(words []string) {
	var one, other []string
	for _, w := range words {
		one = append(one, s.c.Nodes[s.node(w)].Host)
	}
	for _, n := range s.c.Nodes {
		if !strings.Contains(strings.Join(one, " ")+" ", n.Host+" ") {
			other = append(other, n.Host)
		}
	}
	s.c.Net.Partition(memnet.Silent, one, other)
}

// awaitEqual waits until all replicas of a key are equal, and reports their contents on timeout.
func (s *script) awaitEqual(key string) {
	defer func() {
		if s.c.equal(key) {
			return
		}
		for _, node := range s.c.preferred(key) {
			s.t.Logf("line %d: node %d holds %v of %s", s.line, node, s.c.raw(node, key).Context, key)
		}
	}()
	s.c.Await("equal", func() bool { return s.c.equal(key) })
}
