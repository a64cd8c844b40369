package script

import (
	"fmt"
	"strings"

	"github.com/kindredkv/kindred/internal/lua"
)

// Exchange sends lines to the debugger's client and returns its next command, or nil if it has disconnected.
type Exchange func(lines []string) (command [][]byte)

// debugger runs a script line by line, for redis-cli --ldb. It speaks the protocol of Redis's debugger, whose lines
// begin with tags such as <value>.
type debugger struct {
	w        *interp
	exchange Exchange
	source   []string
	line     int // where the script is paused

	breaks         map[int]bool
	stepping       bool // pause at the next line, and show the commands that the script runs
	breakRequested bool // the script called redis.breakpoint
	maxShown       int  // maximum bytes shown of a value; 0 means no limit

	lines []string // output not yet sent to the client
	bytes int      // total size of lines
}

const (
	defaultMaxShown = 256
	// maxUnsent limits the output that a script may produce between two pauses.
	maxUnsent = 16 << 20
)

// Debug is like Eval, but runs under a debugger that pauses at the first line. last holds the output that precedes the
// result.
func (r *Run) Debug(s *Script, c *Call, exchange Exchange) (last []string, result []byte) {
	w := r.interp
	d := &debugger{
		w: w, exchange: exchange, source: strings.Split(s.Text, "\n"), breaks: map[int]bool{}, stepping: true,
		maxShown: defaultMaxShown,
	}
	w.debugger, w.state.Trace = d, d.onLine
	defer func() { w.debugger, w.state.Trace = nil, nil }()
	traced := *s
	_, body, _ := shebang(s.Text)
	if program, err := lua.CompileTraced(body, scriptChunk); err == nil { // it has compiled once already
		traced.program = program
	}
	result = r.Eval(&traced, c, nil)
	return d.lines, result
}

// printf adds a line of output for the client.
func (d *debugger) printf(format string, args ...any) {
	line := strings.NewReplacer("\r", " ", "\n", " ").Replace(fmt.Sprintf(format, args...))
	d.lines = append(d.lines, line)
	d.bytes += len(line) + len("+\r\n")
	if d.bytes > maxUnsent {
		d.w.state.Stop("the script has too much to show")
	}
}

// onLine is called before each line of the script.
func (d *debugger) onLine(t *lua.Thread, line int) {
	d.line = line
	reason := "step over"
	switch {
	case d.breakRequested:
		reason = "redis.breakpoint() called"
	case d.breaks[line]:
		reason = "break point"
	case !d.stepping:
		return
	}
	d.breakRequested, d.stepping = false, false
	d.printf("* Stopped at %d, stop reason = %s", line, reason)
	d.show(line)
	for resume := false; !resume; {
		command := d.exchange(d.lines)
		d.lines, d.bytes = nil, 0
		if command == nil {
			t.End("the client of the debugger is gone")
		}
		resume = d.execute(t, command)
	}
}

// show prints a source line, with markers for the current line and for a breakpoint.
func (d *debugger) show(line int) {
	if line < 1 || line > len(d.source) {
		return
	}
	here, stops := "  ", " "
	if line == d.line {
		here = "->"
	}
	if d.breaks[line] {
		stops = "#"
	}
	d.printf("%s%s%-3d %s", here, stops, line, strings.TrimSuffix(d.source[line-1], "\r"))
}

// logCommand prints a command that the script ran and its reply, if the client is stepping.
func (d *debugger) logCommand(command [][]byte, reply []byte) {
	if d == nil || !d.stepping {
		return
	}
	words := make([]string, len(command))
	for i, word := range command {
		words[i] = string(word)
	}
	d.printf("<redis> %s", d.truncate(strings.Join(words, " ")))
	if text, failed := strings.CutPrefix(string(reply), "-"); failed {
		d.printf("<error> %s", strings.TrimSpace(text))
		return
	}
	shown, _ := appendReply(nil, reply)
	d.printf("<reply> %s", d.truncate(string(shown)))
}

// truncate shortens text to the maxlen setting.
func (d *debugger) truncate(text string) string {
	if d.maxShown > 0 && len(text) > d.maxShown {
		return text[:d.maxShown] + " ..."
	}
	return text
}

// value formats a value for display.
func (d *debugger) value(v lua.Value) string { return d.truncate(string(appendValue(nil, v, 0))) }

// redis.breakpoint()
func (w *interp) redisBreakpoint(t *lua.Thread, _ []lua.Value) []lua.Value {
	if w.debugger != nil {
		w.debugger.breakRequested = true
	}
	return t.Return(lua.Bool(w.debugger != nil))
}

// redis.debug(value, …)
func (w *interp) redisDebug(_ *lua.Thread, args []lua.Value) []lua.Value {
	if d := w.debugger; d != nil {
		var values []string
		for i, bytes := 0, 0; i < len(args) && bytes <= maxUnsent; i++ {
			values = append(values, strings.Clone(d.value(args[i])))
			bytes += len(values[i])
		}
		d.printf("<debug> line %d: %s", d.line, strings.Join(values, ", "))
	}
	return nil
}
