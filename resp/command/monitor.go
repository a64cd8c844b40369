package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/resp/frontend"
)

const errMonitors = "ERR a client that has sent MONITOR can't use keys, scripts or PUBLISH. RESET ends MONITOR."

// barredFromMonitor reports whether a client that monitors may not use a command.
func (s *Spec) barredFromMonitor() bool {
	return s.Flags&(WriteFlag|ReadOnly|SkipMonitor) != 0 || s.Name == "publish" || s.Name == "spublish"
}

// Hidden reports whether MONITOR does not show a command here: it is for administrators, or shown elsewhere.
func (s *Spec) Hidden(args [][]byte) bool {
	return s.Flags&(Admin|SkipMonitor) != 0 ||
		s.Inner != nil && slices.ContainsFunc(args, func(arg []byte) bool { return string(arg) == "--" })
}

// Show tells clients that monitor of a command that a client has sent.
func (h *Handler) Show(s *frontend.Session, spec *Spec, args [][]byte) {
	if m := h.Cluster.Monitor(); m.Wanted() && !spec.Hidden(args) {
		m.Tell(h.MonitorLine(s.DB, ShownAddress(s), args))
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
	// LongestShown is how much of an argument MONITOR shows, and longestLine about how much of a command.
	LongestShown = 64 << 10
	LongestLine  = 1 << 20
)

// MonitorLine is a command as redis-cli expects it from MONITOR, without passwords.
func (h *Handler) MonitorLine(db uint8, from string, args [][]byte) []byte {
	now := h.Now()
	line := fmt.Appendf(make([]byte, 0, 128), "+%d.%06d [%d %s]", now.Unix(), now.Nanosecond()/1000, db, from)
	hide := h.table.secrets(args)
	for i, arg := range args {
		if len(line) > LongestLine {
			line = fmt.Appendf(line, ` "... (%d more arguments)"`, len(args)-i)
			break
		}
		line = append(line, ' ', '"')
		if hide != nil && hide(i) {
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

// appendShown appends text as Redis shows it between quotation marks.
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
