package server

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// signals holds the state of the process's signal handling.
//
//	SIGTERM, SIGINT  stop the node. A second signal gives clients only one more second; the store is still
//	                 flushed, because supervisors and `timeout` often send two.
//	SIGHUP           a closed terminal or a reload request: the node keeps running.
//	SIGPIPE          the log's reader has exited: ignored.
type signals struct {
	stop    context.Context // canceled by the first SIGTERM or SIGINT
	hurry   context.Context // canceled by the second
	hangups chan os.Signal
}

// watchSignals installs the signal handlers. restore removes them, and leaves those of the rest of the program.
func watchSignals() (s signals, restore func()) {
	pipes, hangups, ends := make(chan os.Signal, 1), make(chan os.Signal, 1), make(chan os.Signal, 2)
	signal.Notify(pipes, syscall.SIGPIPE) // never read; signal.Ignore would cancel other handlers
	signal.Notify(hangups, syscall.SIGHUP)
	signal.Notify(ends, os.Interrupt, syscall.SIGTERM)
	stop, first := context.WithCancel(context.Background())
	hurry, second := context.WithCancel(context.Background())
	go func() {
		<-ends
		first()
		<-ends
		second()
	}()
	return signals{stop, hurry, hangups}, func() {
		signal.Stop(pipes)
		signal.Stop(hangups)
		signal.Stop(ends)
		close(ends) // ends the goroutine
	}
}
