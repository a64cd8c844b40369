package server

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/server/config"
)

// process is what there is around a node.
type process struct {
	loaded     *config.Loaded
	version    string
	log        *slog.Logger
	level      *slog.LevelVar
	signals    signals
	supervisor supervisor
	seams      func(*config.Config) (Seams, error)
}

// Run runs a node by the arguments of serve until a signal stops it or a client sends SHUTDOWN. It takes the signals of the process. The log
// goes to logfile when that is set, else to stderr.
func Run(args []string, stdin io.Reader, stderr io.Writer, version string) error {
	return RunOn(func(*config.Config) (Seams, error) { return SystemSeams(), nil }, args, stdin, stderr, version)
}

// RunOn is Run with other seams, which are made anew when the node begins anew.
func RunOn(seams func(*config.Config) (Seams, error), args []string, stdin io.Reader, stderr io.Writer, version string) error {
	p := &process{version: version, level: new(slog.LevelVar), signals: watchSignals(), seams: seams}
	var err error
	if p.loaded, err = config.Load(args, stdin); err != nil {
		return err
	}
	c := &p.loaded.Config
	out, err := openLog(c.LogFile, stderr)
	if err != nil {
		return err
	}
	p.level.Set(c.LogLevel.Level())
	p.log = slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: p.level}))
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

// statusInterval is the time between looks at what the supervisor is to be told.
const statusInterval = 5 * time.Second

// run runs a node. again is true when it is to begin anew, for the cluster removed it while it was down.
func (p *process) run() (again bool, err error) {
	seams, err := p.seams(&p.loaded.Config)
	if err != nil {
		return false, err
	}
	n, err := Start(p.signals.stop, p.loaded, seams, p.log, p.version)
	if errors.Is(err, errStopped) {
		p.log.Info("stopped while it was starting")
		return false, nil
	}
	if err != nil {
		return false, err
	}
	c := &p.loaded.Config
	memory := keepHeap(n.store.DataInMemory)
	defer memory.close()
	memory.bound(c)
	n.live.Subscribe(func(change config.Change) {
		p.level.Set(change.Config.LogLevel.Level())
		memory.bound(change.Config)
	})
	if c.Console && c.HTTPPort() != 0 {
		p.log.Info("the console is served", "url", consoleURL(c, n.host))
	}
	p.log.Info("ready for clients", "port", c.Port, "cluster_port", c.ClusterPort(), "node", n.cluster.ID(), "version", p.version,
		"dir", c.Dir, "pid", os.Getpid())
	p.supervisor.ready(n.status())
	looks := time.NewTicker(statusInterval)
	defer looks.Stop()
	for {
		select {
		case <-looks.C:
			p.supervisor.update(n.status())
		case <-p.signals.hangups:
			p.log.Info("SIGHUP was received: the node goes on as it is; CONFIG SET changes directives")
			p.supervisor.reloading("Nothing to reload")
			p.supervisor.ready(n.status())
		case <-p.signals.stop.Done():
			p.log.Info("stopping: a signal was received")
			return false, p.stop(n, n.order(command.ShutdownMode{}))
		case o := <-n.stopper.asked:
			p.log.Info("stopping: a client sent SHUTDOWN", "now", o.Now, "force", o.Force)
			return false, p.stop(n, o)
		case err := <-n.outcast:
			now := n.order(command.ShutdownMode{Now: true})
			if err != nil {
				return false, errors.Join(err, p.stop(n, now))
			}
			p.log.Warn("this node was removed from the cluster while it was down, and begins anew")
			p.supervisor.reloading("Beginning anew: the cluster has removed this node")
			return true, n.stop(p.signals.hurry, now)
		}
	}
}

// stop stops the node for good.
func (p *process) stop(n *Node, o order) error {
	p.supervisor.stopping(time.Until(o.limit))
	return n.stop(p.signals.hurry, o)
}

// status says in a line how the node is.
func (n *Node) status() string {
	if err := n.ready(false); err != nil {
		return "Takes clients, but not all commands: " + err.Error()
	}
	if err := n.ready(true); err != nil {
		return "Ready, but degraded: " + err.Error()
	}
	return "Ready"
}

// errStopped says that a node was to stop before it had started.
var errStopped = errors.New("stopped while starting")

// within runs a step of the start that may take long, such as the reading of a store's log. When stop ends first the step is left to the end of
// the process.
func within[T any](stop context.Context, step func() (T, error)) (T, error) {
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
		var none T
		return none, errStopped
	}
}
