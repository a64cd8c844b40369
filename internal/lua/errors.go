package lua

import (
	"fmt"
	"strings"
)

// Error is a script error. Value can be any value; for errors raised by Lua itself it is a message prefixed with the
// position. Source and Line are where it was raised.
type Error struct {
	Value  Value
	Source string
	Line   int
}

func (e Error) Error() string {
	if s, ok := e.Value.AsString(); ok {
		return s
	}
	return "(error object is a " + e.Value.Kind().String() + " value)"
}

// chunkName returns a chunk's name for messages: name for "@name" and "=name", otherwise its first line.
func chunkName(chunk string) string {
	const maxLen = 59
	if chunk == "" {
		return `[string ""]`
	}
	switch chunk[0] {
	case '=':
		return chunk[1:min(len(chunk), maxLen+1)]
	case '@':
		if len(chunk) > maxLen+1-len("...") {
			return "..." + chunk[len(chunk)-(maxLen-len("...")):]
		}
		return chunk[1:]
	}
	line, _, more := strings.Cut(chunk, "\n")
	if space := maxLen - len(`[string "..."]`) - 1; more || len(line) > space {
		line = line[:min(len(line), space)] + "..."
	}
	return `[string "` + line + `"]`
}

// caller returns the frame level calls above the current one, or nil if there is none.
func (t *Thread) caller(level int) *frame {
	f := t.frame
	for ; level > 0 && f.fn != nil; level-- {
		f = f.prev
	}
	if f.fn == nil {
		return nil
	}
	return f
}

func (f *frame) line() int {
	if f.fn.proto == nil || f.pc == 0 {
		return -1
	}
	return int(f.fn.proto.lines[f.pc-1])
}

// where returns the "chunk:line: " prefix for the call level frames above the current one.
func (t *Thread) where(level int) string {
	f := t.caller(level)
	if f == nil || f.fn.proto == nil {
		return ""
	}
	return fmt.Sprintf("%s:%d: ", f.fn.proto.where, f.line())
}

// Throw raises a value as an error.
func (t *Thread) Throw(v Value) {
	source, line := t.position()
	panic(Error{v, source, line})
}

// position returns the source position of the current Lua function, or of the caller if the current function is native.
func (t *Thread) position() (source string, line int) {
	f := t.frame
	if f.fn != nil && f.fn.native != nil {
		f = f.prev
	}
	switch {
	case f.fn == nil:
		return "", 0
	case f.fn.proto == nil:
		return "=[C]", -1
	}
	return f.fn.proto.chunk, f.line()
}

// Errorf raises an error from a native function, prefixed with the caller's position.
func (t *Thread) Errorf(format string, args ...any) {
	t.Throw(t.NewString(t.where(1) + fmt.Sprintf(format, args...)))
}

// runtimeError raises a VM error, prefixed with the position in the running function unless that is native.
func (t *Thread) runtimeError(format string, args ...any) {
	t.Throw(t.NewString(t.where(0) + fmt.Sprintf(format, args...)))
}

// typeError raises "attempt to ..." for a value, naming the variable that register reg came from if it is known.
func (t *Thread) typeError(what string, v Value, reg int) {
	if n := t.named(t.frame, reg); n != nil {
		t.runtimeError("attempt to %s %s '%s' (a %s value)", what, n.kind, n.name, v.Kind())
	}
	t.runtimeError("attempt to %s a %s value", what, v.Kind())
}

// named returns the name recorded for a register at a frame's current instruction, or nil.
func (t *Thread) named(f *frame, reg int) *note {
	if f.fn == nil || f.fn.proto == nil || reg < 0 {
		return nil
	}
	notes := f.fn.proto.notes
	for i := range notes {
		if n := &notes[i]; int(n.pc) == f.pc-1 && int(n.reg) == reg {
			return n
		}
	}
	return nil
}

// abortStopped aborts the script with the text given to Stop.
func (t *Thread) abortStopped() { t.End(t.State.stop.Load().Text) }

// End aborts the script. The script cannot catch this.
func (t *Thread) End(text string) {
	source, line := t.position()
	// a coroutine that has not started has no position
	for from := t.resumer; source == "" && from != nil; from = from.resumer {
		source, line = from.position()
	}
	panic(&Stopped{text, source, line})
}
