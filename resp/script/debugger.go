package script

import (
	"fmt"
	"strings"

	"github.com/kindredkv/kindred/internal/lua"
)

// Talk shows lines to the client of a debugger, and returns its next command. nil says that the client is gone.
type Talk func(lines []string) (command [][]byte)

// debugger runs a script line by line, for redis-cli --ldb. It speaks the protocol of Redis's debugger, whose lines begin with tags such as <value>.
type debugger struct {
	w      *world
	talk   Talk
	source []string
	line   int // at which the script has stopped

	breaks   map[int]bool
	stepping bool // it stops at the next line, and shows the commands that the script runs
	called   bool // redis.breakpoint was
	longest  int  // how many bytes of a value are shown; 0: all

	lines []string // for the client
	bytes int      // of lines
}

const (
	usuallyShown = 256
	// mostUnsent bounds what a script may have to show between two stops.
	mostUnsent = 16 << 20
)

// Debug is Eval under a debugger. The script stops at its first line. last are the lines that go ahead of its result.
func (r *Run) Debug(s *Script, c *Call, talk Talk) (last []string, result []byte) {
	w := r.world
	d := &debugger{w: w, talk: talk, source: strings.Split(s.Text, "\n"), breaks: map[int]bool{}, stepping: true, longest: usuallyShown}
	w.debugger, w.state.Trace = d, d.reach
	defer func() { w.debugger, w.state.Trace = nil, nil }()
	traced := *s
	_, body, _ := shebang(s.Text)
	if program, err := lua.CompileTraced(body, scriptChunk); err == nil { // as it was the first time
		traced.program = program
	}
	result = r.Eval(&traced, c, nil)
	return d.lines, result
}

// say adds a line for the client.
func (d *debugger) say(format string, args ...any) {
	line := strings.NewReplacer("\r", " ", "\n", " ").Replace(fmt.Sprintf(format, args...))
	d.lines = append(d.lines, line)
	if d.bytes += len(line) + len("+\r\n"); d.bytes > mostUnsent {
		d.w.state.Stop("the script has too much to show")
	}
}

// reach is called ahead of each line of the script.
func (d *debugger) reach(t *lua.Thread, line int) {
	d.line = line
	reason := "step over"
	switch {
	case d.called:
		reason = "redis.breakpoint() called"
	case d.breaks[line]:
		reason = "break point"
	case !d.stepping:
		return
	}
	d.called, d.stepping = false, false
	d.say("* Stopped at %d, stop reason = %s", line, reason)
	d.show(line)
	for goOn := false; !goOn; {
		command := d.talk(d.lines)
		d.lines, d.bytes = nil, 0
		if command == nil {
			t.End("the client of the debugger is gone")
		}
		goOn = d.obey(t, command)
	}
}

// show shows a line of the source, with marks for the present one and for a breakpoint.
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
	d.say("%s%s%-3d %s", here, stops, line, strings.TrimSuffix(d.source[line-1], "\r"))
}

// ran shows a command of the script with its reply, while the client steps.
func (d *debugger) ran(command [][]byte, reply []byte) {
	if d == nil || !d.stepping {
		return
	}
	words := make([]string, len(command))
	for i, word := range command {
		words[i] = string(word)
	}
	d.say("<redis> %s", d.cut(strings.Join(words, " ")))
	if text, failed := strings.CutPrefix(string(reply), "-"); failed {
		d.say("<error> %s", strings.TrimSpace(text))
		return
	}
	shown, _ := appendReply(nil, reply)
	d.say("<reply> %s", d.cut(string(shown)))
}

// cut bounds a text that is shown.
func (d *debugger) cut(text string) string {
	if d.longest > 0 && len(text) > d.longest {
		return text[:d.longest] + " ..."
	}
	return text
}

// value is a value as it is shown.
func (d *debugger) value(v lua.Value) string { return d.cut(string(appendValue(nil, v, 0))) }

// redis.breakpoint()
func (w *world) redisBreakpoint(t *lua.Thread, _ []lua.Value) []lua.Value {
	if w.debugger != nil {
		w.debugger.called = true
	}
	return t.Return(lua.Bool(w.debugger != nil))
}

// redis.debug(value, …)
func (w *world) redisDebug(_ *lua.Thread, args []lua.Value) []lua.Value {
	if d := w.debugger; d != nil {
		var values []string
		for i, bytes := 0, 0; i < len(args) && bytes <= mostUnsent; i++ {
			values = append(values, strings.Clone(d.value(args[i])))
			bytes += len(values[i])
		}
		d.say("<debug> line %d: %s", d.line, strings.Join(values, ", "))
	}
	return nil
}
