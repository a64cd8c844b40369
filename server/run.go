package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/server/config"
	"github.com/kindredkv/kindred/server/heap"
)

// process holds the process-wide state, which outlives a restart of the node.
type process struct {
	loaded     *config.Loaded
	version    string
	log        *slog.Logger
	logQueue   *logQueue
	level      *slog.LevelVar
	signals    signals
	supervisor supervisor
	seams      func(*config.Config) (Seams, error)
}

// Run runs a node with the arguments of `kindred serve` until a signal or SHUTDOWN stops it. It logs to logfile if set,
// else to stderr. It handles signals and tunes the garbage collector, and undoes both before it returns.
func Run(args []string, stdin io.Reader, stderr io.Writer, version string) error {
	return RunOn(func(*config.Config) (Seams, error) { return SystemSeams(), nil }, args, stdin, stderr, version)
}

// RunOn is Run with custom seams. It calls seams again each time the node restarts.
func RunOn(
	seams func(*config.Config) (Seams, error), args []string, stdin io.Reader, stderr io.Writer, version string,
) error {
	p := &process{version: version, level: new(slog.LevelVar), seams: seams}
	var err error
	if p.loaded, err = config.Load(args, stdin); err != nil {
		return err
	}
	var restoreSignals func()
	p.signals, restoreSignals = watchSignals() // only now, since Load may wait for stdin
	defer restoreSignals()
	c := &p.loaded.Config
	out, err := openLog(c.LogFile, stderr)
	if err != nil {
		return err
	}
	p.logQueue = &logQueue{out: out}
	defer p.logQueue.flush()
	p.level.Set(c.LogLevel.Level())
	p.log = newLogger(p.logQueue, p.level)
	p.supervisor.log = p.log
	for _, w := range p.loaded.Warnings {
		p.log.Warn("configuration", "warning", w)
	}
	p.supervisor.starting()
	for {
		again, err := p.run()
		if !again || err != nil {
			return err
		}
	}
}

// statusInterval is the time between status updates to the supervisor, and between checks of the available memory.
const statusInterval = 5 * time.Second

// run runs a node. again reports that it must restart because the cluster removed it while it was down.
func (p *process) run() (again bool, err error) {
	seams, err := p.seams(&p.loaded.Config)
	if err != nil {
		return false, err
	}
	fatal := seams.Fatal
	seams.Fatal = func(err error) {
		p.logQueue.flush()
		fatal(err)
	}
	memory := heap.Manage(heapLimit(&p.loaded.Config, 0))
	defer memory.Close()
	n, err := start(p.signals.stop, p.loaded, seams, p.log, p.version)
	if errors.Is(err, errStopped) {
		p.log.Info("stopped while it was starting")
		return false, nil
	}
	if err != nil {
		return false, err
	}
	c := &p.loaded.Config
	memory.Follow(n.store, n.fitBeside)
	spare := spareProcessor{}
	defer spare.set(false)
	spare.set(syncsVotes(c))
	n.live.Subscribe(func(change config.Change) {
		p.level.Set(change.Config.LogLevel.Level())
		memory.SetLimit(heapLimit(change.Config, n.store.BlockCacheBytes()))
		spare.set(syncsVotes(change.Config))
	})
	if c.Console && c.HTTPPort() != 0 {
		p.log.Info("the console is served", "url", consoleURL(c, n.host))
	}
	p.log.Info("ready for clients", "port", c.Port, "cluster_port", c.ClusterPort(),
		"node", n.cluster.ID(), "version", p.version,
		"dir", c.Dir, "pid", os.Getpid())
	p.supervisor.ready(n.status())
	ticker := time.NewTicker(statusInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			p.supervisor.update(n.status())
			n.followMemory(totalMemory())
			memory.SetLimit(heapLimit(n.live.Config(), n.store.BlockCacheBytes()))
		case <-p.signals.hangups:
			p.log.Info("SIGHUP was received and ignored: use CONFIG SET to change directives")
			p.supervisor.reloading("Nothing to reload")
			p.supervisor.ready(n.status())
		case <-p.signals.stop.Done():
			p.log.Info("stopping: a signal was received")
			return false, p.stop(n, n.stopRequest(command.ShutdownMode{}))
		case o := <-n.stopper.requests:
			p.log.Info("stopping: a client sent SHUTDOWN", "now", o.Now, "force", o.Force)
			return false, p.stop(n, o)
		case err := <-n.exit:
			now := n.stopRequest(command.ShutdownMode{Now: true})
			if err != nil {
				return false, errors.Join(err, p.stop(n, now))
			}
			p.log.Warn("this node was removed from the cluster while it was down: restarting as a new node")
			p.supervisor.reloading("Restarting: the cluster has removed this node")
			records, err := storedRecords(n.store)
			next := *p.loaded
			next.Config = successor(*n.live.Config(), n.cluster.ID(), records)
			p.loaded = &next
			return true, errors.Join(err, n.stop(p.signals.hurry, now))
		}
	}
}

// stop stops the node before the process exits.
func (p *process) stop(n *Node, o stopRequest) error {
	p.supervisor.stopping(time.Until(o.limit))
	return n.stop(p.signals.hurry, o)
}

// status returns a one-line status for the supervisor.
func (n *Node) status() string {
	if err := n.ready(false); err != nil {
		return "Accepting clients, but some commands fail: " + err.Error()
	}
	if err := n.ready(true); err != nil {
		return "Ready, but degraded: " + err.Error()
	}
	return "Ready"
}

// errStopped means that the node was stopped during startup.
var errStopped = fmt.Errorf("stopped while starting: %w", context.Canceled)

// interruptible runs a slow startup phase, such as WAL recovery. If stop is canceled first, the phase is abandoned, and
// its result closed.
func interruptible[T io.Closer](stop context.Context, step func() (T, error)) (T, error) {
	type outcome struct {
		value T
		err   error
	}
	done := make(chan outcome, 1)
	go func() {
		value, err := step()
		done <- outcome{value, err}
	}()
	select {
	case o := <-done:
		return o.value, o.err
	case <-stop.Done():
		go func() {
			if o := <-done; o.err == nil {
				_ = o.value.Close() // nobody is left to tell
			}
		}()
		var none T
		return none, errStopped
	}
}
