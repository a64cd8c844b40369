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

// watchSignals installs the signal handlers for the life of the process.
func watchSignals() signals {
	signal.Ignore(syscall.SIGPIPE)
	hangups, ends := make(chan os.Signal, 1), make(chan os.Signal, 2)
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
	return signals{stop, hurry, hangups}
}
