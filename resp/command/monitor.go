package command

import (
	"fmt"
	"strings"

	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/frontend"
)

const errMonitors = "ERR a client that has sent MONITOR can't use keys, scripts or PUBLISH. RESET ends MONITOR."

// barredFromMonitor reports whether a command is forbidden after MONITOR.
func (s *Spec) barredFromMonitor() bool {
	return s.Flags&(WriteFlag|ReadOnly|SkipMonitor) != 0 || s.Name == "publish" || s.Name == "spublish"
}

// Hidden reports whether MONITOR omits a command here: it is administrative, or is shown elsewhere.
func (s *Spec) Hidden(args [][]byte) bool {
	return s.Flags&(Admin|SkipMonitor) != 0 || s.Wraps(args)
}

// Show sends a client's command to MONITOR clients. That of a forwarded request is left to the client's node.
func (h *Handler) Show(s *frontend.Session, spec *Spec, args [][]byte) {
	if m := h.Cluster.Monitor(); m.Wanted() && !spec.Hidden(args) && !s.Forwarded {
		m.Publish(h.MonitorLine(s.DB, ShownAddress(s), args))
	}
}

// ShowForwarded shows what a transaction on this node would show itself: a script, or the commands of an EXEC. db is
// the database in which they begin.
func (h *Handler) ShowForwarded(s *frontend.Session, db uint8, commands ...[][]byte) {
	m := h.Cluster.Monitor()
	if !m.Wanted() {
		return
	}
	for _, args := range commands {
		spec := h.table.Find(args)
		if spec.Name == "select" && spec.ArityOK(len(args)) {
			if n, ok := wire.ParseInt(args[1]); ok && n >= 0 && n < int64(h.Settings().Databases) {
				db = uint8(n)
			}
		}
		if spec.IsScript || !spec.Hidden(args) {
			m.Publish(h.MonitorLine(db, ShownAddress(s), args))
		}
	}
}

// ShownAddress is a client's address as MONITOR shows it.
func ShownAddress(s *frontend.Session) string {
	if strings.HasPrefix(s.RemoteAddr, "/") {
		return "unix:" + strings.TrimSuffix(s.RemoteAddr, ":0")
	}
	return s.RemoteAddr
}

const (
	// LongestShown limits the bytes that MONITOR shows of an argument, and LongestLine, roughly, those of a command.
	LongestShown = 64 << 10
	LongestLine  = 1 << 20
)

// MonitorLine formats a command for MONITOR as redis-cli expects it, with passwords redacted.
func (h *Handler) MonitorLine(db uint8, from string, args [][]byte) []byte {
	now := h.Now()
	line := fmt.Appendf(make([]byte, 0, 128), "+%d.%06d [%d %s]", now.Unix(), now.Nanosecond()/1000, db, from)
	secret := h.SecretsOf(args)
	for i, arg := range args {
		if len(line) > LongestLine {
			line = fmt.Appendf(line, ` "... (%d more arguments)"`, len(args)-i)
			break
		}
		line = append(line, ' ', '"')
		if secret(i) {
			line = append(line, "(redacted)"...)
		} else {
			line = appendShown(line, arg[:min(len(arg), LongestShown)])
		}
		if more := len(arg) - LongestShown; more > 0 {
			line = fmt.Appendf(line, "... (%d more bytes)", more)
		}
		line = append(line, '"')
	}
	return append(line, '\r', '\n')
}

// appendShown appends text, escaped as Redis does inside quotation marks.
func appendShown(b, text []byte) []byte {
	const hex = "0123456789abcdef"
	for _, c := range text {
		switch {
		case c == '"', c == '\\':
			b = append(b, '\\', c)
		case c >= ' ' && c <= '~':
			b = append(b, c)
		case c >= '\a' && c <= '\r' && c != '\v' && c != '\f':
			b = append(b, '\\', "abtn__r"[c-'\a'])
		default:
			b = append(b, '\\', 'x', hex[c>>4], hex[c&15])
		}
	}
	return b
}
