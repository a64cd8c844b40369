package script

import (
	"strings"
	"time"

	"github.com/kindredkv/kindred/internal/lua"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/resp"
)

// The version that redis.REDIS_VERSION reports.
const (
	Version       = "7.4.0"
	versionNumber = 7<<16 | 4<<8
)

var started = time.Now()

// osClock implements os.clock, for measuring elapsed time.
func osClock(t *lua.Thread, _ []lua.Value) []lua.Value {
	return t.Return(lua.Number(time.Since(started).Seconds()))
}

// The flags of redis.set_repl. Kindred replicates a script's writes regardless of them.
const (
	replAOF     = 1
	replReplica = 2
)

// openRedis creates the redis table.
func (w *interp) openRedis() {
	s := w.state
	t := s.Library("redis", lua.Functions{
		"call":               w.redisCall,
		"pcall":              w.redisPcall,
		"log":                w.redisLog,
		"setresp":            w.redisSetResp,
		"sha1hex":            redisSHA,
		"error_reply":        redisErrorReply,
		"status_reply":       redisStatusReply,
		"set_repl":           redisSetRepl,
		"acl_check_cmd":      w.redisMayCall,
		"breakpoint":         w.redisBreakpoint,
		"debug":              w.redisDebug,
		"replicate_commands": func(t *lua.Thread, _ []lua.Value) []lua.Value { return t.Return(lua.True) },
	})
	setConstants(s, t)
	s.Globals.SetString(s, valkeyAlias, lua.TableValue(t))
	for name, value := range map[string]int{
		"REPL_NONE": 0, "REPL_AOF": replAOF, "REPL_SLAVE": replReplica, "REPL_REPLICA": replReplica,
		"REPL_ALL": replAOF | replReplica,
	} {
		t.SetString(s, name, lua.Int(value))
	}
}

// valkeyAlias is Valkey's name for the table redis.
const valkeyAlias = "server"

// setConstants sets the constants available both to scripts and to loading libraries.
func setConstants(s *lua.State, t *lua.Table) {
	for name, value := range map[string]int{
		"LOG_DEBUG": LogDebug, "LOG_VERBOSE": LogVerbose, "LOG_NOTICE": LogNotice, "LOG_WARNING": LogWarning,
		"REDIS_VERSION_NUM": versionNumber,
	} {
		t.SetString(s, name, lua.Int(value))
	}
	t.SetString(s, "REDIS_VERSION", lua.String(Version))
}

// errorTable builds the error value that redis.pcall returns and redis.call raises.
func errorTable(t *lua.Thread, text string) lua.Value {
	e := t.State.NewTable(0, 1)
	e.SetString(t.State, "err", t.NewString(text))
	return lua.TableValue(e)
}

// raise raises an ERR error from a function of the redis table.
func raise(t *lua.Thread, text string) { t.Throw(errorTable(t, "ERR "+text)) }

func (w *interp) redisCall(t *lua.Thread, args []lua.Value) []lua.Value {
	v, failed := w.run(t, args)
	if failed {
		t.Throw(v)
	}
	return t.Return(v)
}

func (w *interp) redisPcall(t *lua.Thread, args []lua.Value) []lua.Value {
	v, _ := w.run(t, args)
	return t.Return(v)
}

// run runs a command on the host, and reports whether the result is an error.
func (w *interp) run(t *lua.Thread, args []lua.Value) (v lua.Value, failed bool) {
	command, errText := w.command(args)
	if errText != "" {
		return errorTable(t, "ERR "+errText), true
	}
	reply := w.call.Host.Call(command, w.proto)
	if reply == nil {
		w.aborted = true
		t.End("the store has ended the script")
	}
	t.State.HoldOutside(w.call.Host.Held())
	t.Build()
	w.debugger.logCommand(command, reply)
	r := reader{t: t, b: reply}
	return r.value(), len(reply) > 0 && reply[0] == '-'
}

// command converts Lua values to command arguments.
func (w *interp) command(args []lua.Value) (command [][]byte, errText string) {
	if len(args) == 0 {
		return nil, "Please specify at least one argument for this redis lib call"
	}
	total := 0
	for _, v := range args {
		switch v.Kind() {
		case lua.KindString:
			total += len(v.Str())
		case lua.KindNumber:
			total += maxNumber
		default:
			return nil, "Lua redis lib command arguments must be strings or integers"
		}
	}
	w.state.Reserve(total)
	command, space := w.arena.args.Take(len(args)), w.arena.bytes.Take(total)[:0]
	for i, v := range args {
		start := len(space)
		if v.Kind() == lua.KindNumber {
			space = appendNumber(space, v.Float())
		} else {
			space = mem.AppendString(space, v.Str())
		}
		command[i] = space[start:len(space):len(space)]
	}
	return command, ""
}

// maxNumber is the maximum length of a number formatted as an argument.
const maxNumber = 32

func appendNumber(b []byte, f float64) []byte {
	if f == 0 {
		return append(b, '0') // also for -0
	}
	return resp.AppendDouble(b, f)
}

// maxLogLine is the length at which a log line is truncated.
const maxLogLine = 64 << 10

func (w *interp) redisLog(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) < 2 {
		raise(t, "redis.log() requires two arguments or more.")
	}
	level, ok := args[0].AsNumber()
	if !ok {
		raise(t, "First argument must be a number (log level).")
	}
	if level < LogDebug || level >= LogWarning+1 {
		raise(t, "Invalid debug level.")
	}
	var words []string
	space := maxLogLine
	for _, v := range args[1:] {
		if s, ok := v.AsString(); ok && space > 0 {
			words = append(words, s[:min(len(s), space)])
			space -= len(s) + len(" ")
		}
	}
	if w.call != nil && w.call.Host != nil {
		w.call.Host.Log(int(level), strings.Join(words, " "))
	}
	return nil
}

func (w *interp) redisSetResp(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) != 1 {
		raise(t, "redis.setresp() requires one argument.")
	}
	version, _ := args[0].AsNumber()
	if int(version) != 2 && int(version) != 3 {
		raise(t, "RESP version must be 2 or 3.")
	}
	w.proto = uint8(version)
	return nil
}

func redisSHA(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) != 1 {
		raise(t, "wrong number of arguments")
	}
	s, _ := args[0].AsString()
	return t.Return(lua.String(SHA(s)))
}

func redisErrorReply(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) != 1 || args[0].Kind() != lua.KindString {
		return t.Return(errorTable(t, "ERR wrong number or type of arguments"))
	}
	text := strings.TrimPrefix(args[0].Str(), "-")
	if !strings.Contains(text, " ") {
		text = "ERR " + text
	}
	return t.Return(errorTable(t, strings.Clone(strings.TrimRight(text, "\r\n"))))
}

func redisStatusReply(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) != 1 || args[0].Kind() != lua.KindString {
		return t.Return(errorTable(t, "ERR wrong number or type of arguments"))
	}
	v := t.State.NewTable(0, 1)
	v.SetString(t.State, "ok", args[0])
	return t.Return(lua.TableValue(v))
}

func redisSetRepl(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) != 1 {
		raise(t, "redis.set_repl() requires one argument.")
	}
	if flags, _ := args[0].AsNumber(); int(flags)&^(replAOF|replReplica) != 0 {
		raise(t, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return nil
}

func (w *interp) redisMayCall(t *lua.Thread, args []lua.Value) []lua.Value {
	command, errText := w.command(args)
	if errText != "" {
		raise(t, errText)
	}
	may, errText := w.call.Host.MayCall(command)
	if errText != "" {
		raise(t, errText)
	}
	return t.Return(lua.Bool(may))
}
