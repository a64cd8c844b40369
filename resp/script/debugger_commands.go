package script

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/internal/lua"
)

// debugCommand is a debugger command. It can be abbreviated to its first letter.
type debugCommand struct {
	name, usage, help string
	minArgs           int
	resumes           bool
	run               func(d *debugger, t *lua.Thread, args []string)
}

func debugCommands() []debugCommand {
	step := func(d *debugger, _ *lua.Thread, _ []string) { d.stepping = true }
	return []debugCommand{
		{name: "help", help: "Lists these commands.", run: (*debugger).help},
		{name: "step", help: "Runs to the next line.", resumes: true, run: step},
		{name: "next", help: "The same as step.", resumes: true, run: step},
		{
			name: "continue", help: "Runs to the next breakpoint.", resumes: true,
			run: func(*debugger, *lua.Thread, []string) {},
		},
		{
			name: "list", usage: "[line [count]]", help: "Shows the source around a line. 0 is the present one.",
			run: (*debugger).list,
		},
		{
			name: "whole", help: "Shows all of the source.",
			run: func(d *debugger, _ *lua.Thread, _ []string) { d.around(1, len(d.source)) },
		},
		{
			name: "print", usage: "[name]", help: "Shows the local variables, or one of them, or KEYS or ARGV.",
			run: (*debugger).print,
		},
		{
			name: "break", usage: "[line ...]", help: "Shows or sets breakpoints. -line removes one, and 0 all.",
			run: (*debugger).setBreaks,
		},
		{name: "trace", help: "Shows the calls that are under way.", run: (*debugger).trace},
		{
			name: "eval", usage: "code", help: "Runs Lua, which does not see local variables.", minArgs: 1,
			run: (*debugger).eval,
		},
		{
			name: "redis", usage: "command", help: "Runs a command as the script would.", minArgs: 1,
			run: (*debugger).redis,
		},
		{
			name: "maxlen", usage: "[bytes]", help: "Shows or sets how much of a value is shown. 0 is all.",
			run: (*debugger).maxLen,
		},
		{
			name: "abort", help: "Ends the script. It leaves nothing changed.",
			run: func(_ *debugger, t *lua.Thread, _ []string) { t.End("script aborted for user request") },
		},
	}
}

// execute runs a debugger command and reports whether the script should resume.
func (d *debugger) execute(t *lua.Thread, command [][]byte) bool {
	words := make([]string, len(command))
	for i, word := range command {
		words[i] = string(word)
	}
	for _, o := range debugCommands() {
		if (strings.EqualFold(words[0], o.name) || strings.EqualFold(words[0], o.name[:1])) && len(words) > o.minArgs {
			o.run(d, t, words[1:])
			return o.resumes
		}
	}
	d.printf("<error> Unknown Redis Lua debugger command or wrong number of arguments.")
	return false
}

func (d *debugger) help(*lua.Thread, []string) {
	for _, o := range debugCommands() {
		d.printf("%-24s %s", "["+o.name[:1]+"]"+o.name[1:]+" "+o.usage, o.help)
	}
	d.printf("In the script, redis.debug(value, ...) shows values, and redis.breakpoint() stops at the next line.")
}

func (d *debugger) list(_ *lua.Thread, args []string) {
	line, count := d.line, 5
	if len(args) > 0 {
		if n, _ := strconv.Atoi(args[0]); n > 0 {
			line = n
		}
	}
	if len(args) > 1 {
		count, _ = strconv.Atoi(args[1])
	}
	d.around(line, count)
}

// around prints the source lines within count lines of line.
func (d *debugger) around(line, count int) {
	for i := range d.source {
		if max(i+1-line, line-i-1) <= count {
			d.show(i + 1)
		}
	}
}

func (d *debugger) print(t *lua.Thread, args []string) {
	levels := t.Levels()
	if len(args) == 0 {
		for _, v := range levels[0].Variables {
			d.printf("<value> %s = %s", v.Name, d.value(v.Value))
		}
		if len(levels[0].Variables) == 0 {
			d.printf("No local variables in the current context.")
		}
		return
	}
	for _, level := range levels {
		for _, v := range slices.Backward(level.Variables) {
			if v.Name == args[0] {
				d.printf("<value> %s", d.value(v.Value))
				return
			}
		}
	}
	if args[0] == "KEYS" || args[0] == "ARGV" {
		d.printf("<value> %s", d.value(t.State.Globals.GetString(args[0])))
		return
	}
	d.printf("No such variable.")
}

func (d *debugger) setBreaks(_ *lua.Thread, args []string) {
	switch {
	case len(args) > 0:
	case len(d.breaks) == 0:
		d.printf("No breakpoints set. Use 'b <line>' to add one.")
	default:
		d.printf("%d breakpoints set:", len(d.breaks))
		for _, line := range slices.Sorted(maps.Keys(d.breaks)) {
			d.show(line)
		}
	}
	for _, arg := range args {
		switch line, err := strconv.Atoi(arg); {
		case err != nil:
			d.printf("Invalid argument:'%s'", arg)
		case line == 0:
			clear(d.breaks)
			d.printf("All breakpoints removed.")
		case line > len(d.source):
			d.printf("Wrong line number.")
		case line > 0:
			d.breaks[line] = true
			d.around(line, 1)
		case d.breaks[-line]:
			delete(d.breaks, -line)
			d.printf("Breakpoint removed.")
		default:
			d.printf("No breakpoint in the specified line.")
		}
	}
}

func (d *debugger) trace(t *lua.Thread, _ []string) {
	levels := t.Levels()
	for i, level := range levels {
		where, name := "From", level.Name
		if i == 0 {
			where = "In"
		}
		switch {
		case name != "":
		case i == len(levels)-1:
			name = "top level"
		default:
			name = "a function"
		}
		d.printf("%s %s:", where, name)
		d.show(level.Line)
	}
}

func (d *debugger) eval(t *lua.Thread, args []string) {
	const chunk = "@ldb_eval"
	code := strings.Join(args, " ")
	program, err := lua.Compile("return "+code, chunk)
	if err != nil {
		program, err = lua.Compile(code, chunk)
	}
	var results []lua.Value
	if err == nil {
		results, err = t.Try(t.State.Load(program))
	}
	if luaErr, ok := errors.AsType[lua.Error](err); ok && luaErr.Value.Kind() == lua.KindTable {
		err = errors.New(errorText(luaErr.Value))
	}
	switch {
	case err != nil:
		d.printf("<error> %s", err)
	case len(results) == 0:
		d.printf("<retval> nil")
	default:
		d.printf("<retval> %s", d.value(results[0]))
	}
}

func (d *debugger) redis(t *lua.Thread, args []string) {
	values := make([]lua.Value, len(args))
	for i, arg := range args {
		values[i] = lua.String(arg)
	}
	d.stepping = true
	d.w.run(t, values)
	d.stepping = false
}

func (d *debugger) maxLen(_ *lua.Thread, args []string) {
	const minVal = 60
	if len(args) > 0 {
		d.maxShown, _ = strconv.Atoi(args[0])
		if d.maxShown != 0 {
			d.maxShown = max(d.maxShown, minVal)
		}
	}
	if d.maxShown == 0 {
		d.printf("<value> replies are unlimited.")
		return
	}
	d.printf("<value> replies are truncated at %d bytes.", d.maxShown)
}
