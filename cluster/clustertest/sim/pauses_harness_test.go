package sim

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/clustertest"
	"github.com/kindredkv/kindred/cluster/clustertest/model"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/pipeline"
	"github.com/kindredkv/kindred/resp/redis"
)

// pauseHarness runs a pausePlan. Its clients use the real command table, as connections do.
type pauseHarness struct {
	plan     *pausePlan
	c        *clustertest.Cluster
	handlers map[*clustertest.Node]*pipeline.Handler
	began    time.Time

	mu      sync.Mutex // guards scripts
	scripts []*played
}

// played is a script with its results.
type played struct {
	*model.Script
	round int
	ops   []model.Op
}

func newPauseHarness(t testing.TB, p *pausePlan) *pauseHarness {
	w := &pauseHarness{plan: p, handlers: map[*clustertest.Node]*pipeline.Handler{}}
	config := clustertest.DefaultConfig()
	config.Nodes, config.Seed, config.Sync, config.RepairRate = p.nodes, p.seed, engine.SyncAlways, p.repair
	config.Settings.HedgeDelay, config.Settings.Unordered = p.hedge, unordered(p.seed)
	config.Runner = w.runner
	if p.seed%5 < 2 {
		config.LongBytes = 1 // the store stops nearly every write after its first run, and repeats it
	}
	w.c = clustertest.New(t, config)
	for _, a := range w.c.Nodes {
		for _, b := range w.c.Nodes {
			w.c.Net.SetDelay(a.Host, b.Host, p.delay)
		}
	}
	w.began = time.Now()
	return w
}

func (w *pauseHarness) runner(n *clustertest.Node) cluster.Runner {
	settings := &command.Settings{
		Databases: 16, ProtoMaxBulkLen: 512 << 20, Replicas: replicas, ReadQuorum: 2, WriteQuorum: 2,
		SlowlogSlowerThan: -1,
	}
	h := pipeline.New(command.Options{
		Table:   redis.Table(),
		Cluster: n, Settings: func() *command.Settings { return settings }, Now: time.Now,
		Clients: frontend.NewServer(frontend.Options{Limits: frontend.DefaultLimits()}),
		Logger:  slog.New(slog.DiscardHandler),
	})
	w.handlers[n] = h
	return clustertest.StallingRunner{Node: n, Runner: h}
}

func (w *pauseHarness) now() time.Duration { return time.Since(w.began) }

// simulate runs the plan and describes each script whose replies differ from Redis's.
func (w *pauseHarness) simulate() (out []string) {
	for i := range w.plan.rounds {
		w.round(i, &w.plan.rounds[i])
	}
	time.Sleep(settled) // let delayed messages arrive
	rng := rand.New(rand.NewPCG(w.plan.seed, 5))
	for _, s := range w.scripts {
		for _, last := range s.Last() {
			s.ops = append(s.ops, w.do(rng.IntN(w.plan.nodes), last))
		}
		if wrong := model.Check(s.ops); wrong != "" {
			out = append(out, fmt.Sprintf("round %d: %s\n%s", s.round+1, wrong, model.Trace(s.ops)))
		}
	}
	return out
}

// round runs clients while nodes pause, and returns when all nodes have resumed.
func (w *pauseHarness) round(number int, r *round) {
	for _, s := range r.stops {
		w.c.StallAt(s.node, s.at, s.after, s.lasts)
	}
	var working sync.WaitGroup
	for i := range r.clients {
		rng := rand.New(rand.NewPCG(w.plan.seed, uint64(1000*number+i+10)))
		working.Go(func() {
			for n := range 1 + rng.IntN(scripts) {
				w.play(rng, w.script(rng, number, fmt.Sprintf("%d.%d.%d", number, i, n)))
			}
		})
	}
	working.Wait()
	for i := range w.c.Nodes {
		w.c.Unstall(i)
		for w.c.Stalled(i) {
			time.Sleep(10 * time.Millisecond) // poll interval
		}
	}
}

func (w *pauseHarness) script(rng *rand.Rand, round int, name string) *played {
	a, b := name+"a", name+"b"
	if rng.IntN(2) == 0 {
		a, b = "{"+name+"}a", "{"+name+"}b" // in one slot
	}
	s := &played{Script: model.NewScript(rng, a, b), round: round}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.scripts = append(w.scripts, s)
	return s
}

func (w *pauseHarness) play(rng *rand.Rand, s *played) {
	inDoubt := false
	for range 3 + rng.IntN(10) {
		node := rng.IntN(w.plan.nodes)
		for try := 0; w.c.Stalled(node) && try < 3; try++ {
			node = (node + 1) % w.plan.nodes // fail over, as a client does when its node is unresponsive
		}
		next := s.Next()
		if inDoubt {
			next = s.Read()
		}
		result := w.do(node, next)
		s.ops = append(s.ops, result)
		inDoubt = inDoubt || result.Outcome == model.InDoubt
		switch rng.IntN(20) {
		case 0:
			time.Sleep(upTo(rng, 200*time.Millisecond)) // long think time
		case 1, 2, 3:
			time.Sleep(upTo(rng, 20*time.Millisecond)) // short think time
		}
	}
}

// settled is how long after the last pause the end state is read.
const settled = 3 * time.Second

// tally summarizes the run.
func (w *pauseHarness) tally() string {
	commands, unanswered := 0, 0
	for _, s := range w.scripts {
		commands += len(s.ops)
		for _, result := range s.ops {
			if result.Outcome != model.Answered {
				unanswered++
			}
		}
	}
	return fmt.Sprintf("%d scripts of %d commands, %d not answered, in %s",
		len(w.scripts), commands, unanswered, w.now())
}

// do sends a command to a node.
func (w *pauseHarness) do(node int, args []string) model.Op {
	result := model.Op{Args: args, Node: node, From: w.now()}
	batch := make([][]byte, len(args))
	for i := range args {
		batch[i] = []byte(args[i])
	}
	n := w.c.Nodes[node]
	h := w.handlers[n]
	n.Pass(clustertest.Receiving)
	s := &frontend.Session{Authenticated: true, User: "default", Out: resp.Writer{Proto: 2}}
	done := make(chan struct{})
	if !h.Serve(s, [][][]byte{batch}, func() { close(done) }) {
		<-done
	}
	n.Pass(clustertest.Sending)
	result.To, result.Reply = w.now(), model.Text(decode(bufio.NewReader(bytes.NewReader(s.Out.Buf))))
	result.Outcome = model.OutcomeOf(result.Reply)
	return result
}

// decode reads a reply as a client library does.
func decode(r *bufio.Reader) any {
	line, err := r.ReadString('\n')
	if err != nil {
		return fmt.Errorf("malformed reply: %q", line)
	}
	text := strings.TrimSuffix(line[1:], "\r\n")
	n, _ := strconv.Atoi(text)
	switch line[0] {
	case '-':
		return errors.New(text)
	case '$':
		if n < 0 {
			return nil
		}
		b := make([]byte, n+2)
		if _, err := io.ReadFull(r, b); err != nil {
			return err
		}
		return b[:n]
	case '*':
		if n < 0 {
			return nil
		}
		out := make([]any, n)
		for i := range out {
			out[i] = decode(r)
		}
		return out
	default:
		return text
	}
}
