//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
)

// libraries is the workload of unmodified Redlock, BullMQ and Sidekiq. Each node has its own client processes.
type libraries struct {
	w      *harness
	dir    string // the repository's clients directory
	ledger *ledger
}

// libraryKeys are the patterns of the libraries' locks and queues.
const libraryKeys = "lock:* bull:* queue:*"

// programs returns the commands of the clients of one node. Each gets REDIS_URL, prints the events of a ledger, and
// starts no new work once its standard input has ended.
func (l *libraries) programs() map[string]*exec.Cmd {
	jobs := filepath.Join(l.dir, "sidekiq_chaos.rb")
	return map[string]*exec.Cmd{
		"node":    exec.Command("node", filepath.Join(l.dir, "node", "chaos.ts")),
		"sidekiq": exec.Command("sidekiq", "-r", jobs, "-c", "2", "-q", "high", "-q", "low"),
	}
}

func (l *libraries) start(ctx context.Context, _ *sync.WaitGroup) error {
	for node := range l.w.plan.nodes {
		for name, cmd := range l.programs() {
			cmd.Env = append(os.Environ(), "REDIS_URL=redis://"+l.w.nodes[node].server())
			if err := l.startProgram(ctx, cmd, fmt.Sprint(name, node, ".log")); err != nil {
				return err
			}
		}
	}
	return nil
}

// startProgram starts a client process, and waits for its first event. It runs until this program ends.
func (l *libraries) startProgram(ctx context.Context, cmd *exec.Cmd, logName string) error {
	log, err := os.Create(filepath.Join(l.w.folder, logFolder, logName))
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the child has its own descriptor
	cmd.Stderr = log
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = input.Close() }) // the process may have ended
	var began atomic.Bool
	go func() {
		for lines := bufio.NewScanner(output); lines.Scan(); began.Store(true) {
			if err := l.ledger.record(lines.Text()); err != nil {
				l.w.giveUp(err)
			}
		}
		err := fmt.Errorf("the client ended: %v", cmd.Wait())
		l.w.violate(violation{Rule: "a client failed", Text: fmt.Sprintf("%v; see %s", err, logName)})
		l.w.giveUp(err)
	}()
	return l.w.await(cmd.String()+" works", func() error {
		if !began.Load() {
			return errors.New("it has printed no event")
		}
		return nil
	})
}

func (l *libraries) summary() string {
	n := l.ledger.counts()
	return fmt.Sprintf("%d locks, %d BullMQ jobs, %d Sidekiq jobs (%d more not received, %d pops in doubt)",
		n["redlock"], n["bullmq"], n["sidekiq"], len(l.ledger.unpopped("sidekiq")), l.ledger.inDoubt("sidekiq"))
}

func (l *libraries) verify() error {
	err := errors.Join(l.drain("bullmq"), l.drain("sidekiq"))
	for _, v := range l.ledger.violations() {
		l.w.violate(v)
	}
	counts := l.ledger.counts()
	for _, library := range []string{"redlock", "bullmq", "sidekiq"} {
		if counts[library] == 0 {
			l.w.violate(violation{Rule: "a library did no work", Text: library})
		}
	}
	return err
}

// drain waits until each confirmed job has run, except one for each pop in doubt. Faults leave a backlog that can take
// minutes, so it fails only without progress.
func (l *libraries) drain(library string) error {
	for left := math.MaxInt; left > 0; {
		err := l.w.await(library+" runs another job", func() error {
			ids, excused := l.ledger.unpopped(library), l.ledger.inDoubt(library)
			if len(ids)-excused >= left {
				return fmt.Errorf("%d jobs have not run, such as %s; %d pops are in doubt", len(ids), ids[0], excused)
			}
			left = len(ids) - excused
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
