package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/resp/frontend"
)

const errMonitors = "ERR a client that has sent MONITOR can't use keys, scripts or PUBLISH. RESET ends MONITOR."

// barredFromMonitor reports whether a command is forbidden after MONITOR.
func (s *Spec) barredFromMonitor() bool {
	return s.Flags&(WriteFlag|ReadOnly|SkipMonitor) != 0 || s.Name == "publish" || s.Name == "spublish"
}

// Hidden reports whether MONITOR omits a command here: it is administrative, or is shown elsewhere.
func (s *Spec) Hidden(args [][]byte) bool {
	return s.Flags&(Admin|SkipMonitor) != 0 ||
		(s.Inner != nil && slices.ContainsFunc(args, func(arg []byte) bool { return string(arg) == "--" }))
}

// Show sends a client's command to MONITOR clients.
func (h *Handler) Show(s *frontend.Session, spec *Spec, args [][]byte) {
	if m := h.Cluster.Monitor(); m.Wanted() && !spec.Hidden(args) {
		m.Publish(h.MonitorLine(s.DB, ShownAddress(s), args))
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
