package server

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

// supervisor reports the node's state to systemd, for units of Type=notify and Type=notify-reload.
type supervisor struct {
	log  *slog.Logger
	last string // the last status sent
}

// flushTimeout is the time requested from systemd for flushing the store at shutdown.
const flushTimeout = time.Minute

// notify sends sd_notify assignments, with a status for `systemctl status`.
func (s *supervisor) notify(status string, assignments ...string) {
	s.last = status
	if _, err := daemon.SdNotify(false, strings.Join(append(assignments, "STATUS="+status), "\n")); err != nil {
		s.log.Warn("cannot notify the service manager", "error", err)
	}
}

// starting reports that the process has started.
func (s *supervisor) starting() { s.notify("Opening the store") }

// ready reports that the node accepts clients, after startup or a reload.
func (s *supervisor) ready(status string) { s.notify(status, daemon.SdNotifyReady) }

// update sends the status if it has changed.
func (s *supervisor) update(status string) {
	if status != s.last {
		s.notify(status)
	}
}

// reloading reports that the node is temporarily not ready. A call of ready must follow.
func (s *supervisor) reloading(status string) {
	s.notify(status, daemon.SdNotifyReloading, strings.TrimSpace(daemon.SdNotifyMonotonicUsec()))
}

// stopping reports the shutdown, and extends systemd's timeout to cover draining clients and flushing the store.
func (s *supervisor) stopping(clients time.Duration) {
	s.notify("Stopping", daemon.SdNotifyStopping,
		fmt.Sprint("EXTEND_TIMEOUT_USEC=", (max(0, clients)+flushTimeout).Microseconds()))
}
