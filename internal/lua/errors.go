package lua

import (
	"fmt"
	"strings"
)

// Error is an error of a script: any value, which is a text with its place when Lua itself raises it. Source and Line tell where it was raised.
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

// chunkName is how messages call a text: "@name" by that name, "=name" too, and others by their first line.
func chunkName(chunk string) string {
	const most = 59
	if chunk == "" {
		return `[string ""]`
	}
	switch chunk[0] {
	case '=':
		return chunk[1:min(len(chunk), most+1)]
	case '@':
		if len(chunk) > most+1-len("...") {
			return "..." + chunk[len(chunk)-(most-len("...")):]
		}
		return chunk[1:]
	}
	line, _, more := strings.Cut(chunk, "\n")
	if room := most - len(`[string "..."]`) - 1; more || len(line) > room {
		line = line[:min(len(line), room)] + "..."
	}
	return `[string "` + line + `"]`
}

// caller returns the frame a number of levels above the present one, nil beyond the first.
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

// where is the place of the call a number of levels above, as messages begin with it.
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

// position is where the present function of Lua is, or that which has called the present one of Go.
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

// Errorf raises a message from a native function, with the place that has called it.
func (t *Thread) Errorf(format string, args ...any) {
	t.Throw(t.NewString(t.where(1) + fmt.Sprintf(format, args...)))
}

// fault raises a message of the machine, with its place in the function that runs. Native ones have none.
func (t *Thread) fault(format string, args ...any) {
	t.Throw(t.NewString(t.where(0) + fmt.Sprintf(format, args...)))
}

// typeError says that something can't be done to a value, by the name that the register has which it is from.
func (t *Thread) typeError(what string, v Value, reg int) {
	if n := t.named(t.frame, reg); n != nil {
		t.fault("attempt to %s %s '%s' (a %s value)", what, n.kind, n.name, v.Kind())
	}
	t.fault("attempt to %s a %s value", what, v.Kind())
}

// named returns what is known of a register at the present instruction of a frame.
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

// ended ends what runs, because Stop has told it to.
func (t *Thread) ended() { t.End(t.State.stop.Load().Text) }

// End ends the script. It can't catch that.
func (t *Thread) End(text string) {
	source, line := t.position()
	for from := t.resumer; source == "" && from != nil; from = from.resumer { // a coroutine that has yet to begin is nowhere
		source, line = from.position()
	}
	panic(&Stopped{text, source, line})
}
