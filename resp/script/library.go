package script

import (
	"errors"
	"strings"

	"github.com/kindredkv/kindred/internal/lua"
)

// Library is a set of functions loaded by FUNCTION LOAD.
type Library struct {
	Name string
	// Code is the full source, including the shebang line.
	Code string
	// Functions are in the order in which they were registered.
	Functions []Function

	program *lua.Program
	home    home
}

// Function is a function of a library.
type Function struct {
	Name        string
	Description string
	Described   bool // a description was given, possibly an empty one
	Flags       Flags
}

// Function returns the function with the given name.
func (l *Library) Function(name string) (Function, bool) {
	for _, f := range l.Functions {
		if f.Name == name {
			return f, true
		}
	}
	return Function{}, false
}

var errBadName = errors.New(
	"ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long")

func validName(name string) bool {
	for i := range len(name) {
		c := name[i]
		if (c < '0' || c > '9') && (c|0x20 < 'a' || c|0x20 > 'z') && c != '_' {
			return false
		}
	}
	return name != ""
}

// metadata parses the first line of a library: #!lua name=…
func metadata(code string) (name, body string, err error) {
	if !strings.HasPrefix(code, "#!") {
		return "", "", errors.New("ERR Missing library metadata")
	}
	end := strings.IndexByte(code, '\n')
	if end < 0 {
		return "", "", errors.New("ERR Invalid library metadata")
	}
	words := splitWords(code[:end])
	if len(words) == 0 {
		return "", "", errors.New("ERR Invalid library metadata")
	}
	named := false
	for _, word := range words[1:] {
		if len(word) < 5 || !strings.EqualFold(word[:5], "name=") {
			return "", "", errors.New("ERR Invalid metadata value given: " + word)
		}
		if named {
			return "", "", errors.New("ERR Invalid metadata value, name argument was given multiple times")
		}
		name, named = word[5:], true
	}
	switch engine := strings.TrimPrefix(words[0], "#!"); {
	case !named:
		return "", "", errors.New("ERR Library name was not given")
	case !validName(name):
		return "", "", errBadName
	case !strings.EqualFold(engine, "lua"):
		return "", "", errors.New("ERR Engine '" + engine + "' not found")
	}
	return name, code[end:], nil
}

// Load compiles a library and runs it to register its functions. The error's text is the reply to the client. Stop
// aborts it.
func (r *Run) Load(code string, host Host) (*Library, error) {
	name, body, err := metadata(code)
	if err != nil {
		return nil, err
	}
	p, err := lua.Compile(body, "@user_function")
	if err != nil {
		return nil, errors.New("ERR Error compiling function: " + err.Error())
	}
	l := &Library{Name: name, Code: code, program: p}
	w := r.interp
	w.begin(&Call{Host: host, Proto: 2})
	before := w.state.Allocated()
	if _, err := w.load(l); err != nil {
		return nil, loadError(err)
	}
	l.home.busy = make(chan struct{}, 1)
	l.home.stateful.Store(w.state.Allocated()-before > largeLibrary)
	if len(l.Functions) == 0 {
		return nil, errors.New("ERR No functions registered")
	}
	return l, nil
}

// maxLibraries limits the libraries that an interpreter keeps loaded.
const maxLibraries = 64

// callback returns a library's function, loading the library into the interpreter if needed.
func (w *interp) callback(l *Library, name string) (lua.Value, error) {
	functions, ok := w.libraries[l]
	if !ok {
		if len(w.libraries) >= maxLibraries {
			clear(w.libraries)
		}
		again := &Library{Name: l.Name, Code: l.Code, program: l.program}
		var err error
		functions, err = w.load(again)
		if err != nil {
			return lua.Nil, err
		}
		w.libraries[l] = functions
		if w.dedicated {
			for _, f := range functions {
				w.state.Retain(f)
			}
		}
		w.state.Renew()
	}
	return functions[name], nil
}

// load runs a library's code in the interpreter and returns the functions it registered.
func (w *interp) load(l *Library) (map[string]lua.Value, error) {
	s := w.state
	functions := map[string]lua.Value{}
	var main lua.Value
	loading := true
	defer func() { loading = false }()
	if err := s.Guard(func() { main = s.LoadWith(l.program, w.libraryGlobals(l, functions, &loading)) }); err != nil {
		return nil, err
	}
	if _, err := s.Run(main); err != nil {
		return nil, err
	}
	for _, f := range functions {
		s.Keep(f, s.Globals)
	}
	return functions, nil
}

// loadError converts an error in a library's code to the reply of FUNCTION LOAD.
func loadError(err error) error {
	if stopped, ok := errors.AsType[*lua.Stopped](err); ok {
		return errors.New("ERR Error registering functions: ERR " + stopped.Text)
	}
	luaErr, _ := errors.AsType[lua.Error](err)
	return errors.New("ERR Error registering functions: " + errorText(luaErr.Value))
}

// libraryGlobals returns the globals visible while a library loads: only a reduced redis table, which it may keep.
func (w *interp) libraryGlobals(l *Library, functions map[string]lua.Value, loading *bool) *lua.Table {
	s := w.state
	redis, globals, meta := s.NewTable(0, 0), s.NewTable(0, 1), s.NewTable(0, 1)
	registered := s.NewTable(0, 0) // so that it counts against the limit
	s.Register(redis, lua.Functions{
		"log": w.redisLog,
		"register_function": func(t *lua.Thread, args []lua.Value) []lua.Value {
			if !*loading {
				raise(t, "redis.register_function can only be called on FUNCTION LOAD command")
			}
			f, callback := readFunction(t, args)
			if !validName(f.Name) {
				raise(t, strings.TrimPrefix(errBadName.Error(), "ERR "))
			}
			if _, ok := functions[f.Name]; ok {
				raise(t, "Function already exists in the library")
			}
			functions[f.Name] = callback
			for _, v := range []lua.Value{callback, lua.String(f.Name), lua.String(f.Description)} {
				registered.SetInt(s, registered.Len()+1, v)
			}
			l.Functions = append(l.Functions, f)
			return nil
		},
	})
	setConstants(s, redis)
	meta.SetString(s, "__index", s.NewNative("__index", missingGlobal, lua.TableValue(registered)))
	redis.SetMetatable(meta)
	globals.SetString(s, "redis", lua.TableValue(redis))
	globals.SetString(s, valkeyAlias, lua.TableValue(redis))
	globals.SetMetatable(meta)
	s.Lock(globals)
	return globals
}

// readFunction parses the arguments of redis.register_function: a name and a function, or a table of named arguments.
func readFunction(t *lua.Thread, args []lua.Value) (f Function, callback lua.Value) {
	switch len(args) {
	case 1:
		if args[0].AsTable() == nil {
			raise(t, "calling redis.register_function with a single argument is only applicable to Lua table "+
				"(representing named arguments).")
		}
		return namedFunction(t, args[0].AsTable())
	case 2:
		name, ok := args[0].AsString()
		if !ok {
			raise(t, "first argument to redis.register_function must be a string")
		}
		if args[1].Kind() != lua.KindFunction {
			raise(t, "second argument to redis.register_function must be a function")
		}
		return Function{Name: name}, args[1]
	}
	raise(t, "wrong number of arguments to redis.register_function")
	return f, callback
}

func namedFunction(t *lua.Thread, args *lua.Table) (f Function, callback lua.Value) {
	named := false
	for k, v := range args.All {
		key, ok := k.AsString()
		if !ok {
			raise(t, "named argument key given to redis.register_function is not a string")
		}
		switch strings.ToLower(key) {
		case "function_name":
			f.Name, named = v.AsString()
			if !named {
				raise(t, "function_name argument given to redis.register_function must be a string")
			}
		case "description":
			f.Description, f.Described = v.AsString()
			if !f.Described {
				raise(t, "description argument given to redis.register_function must be a string")
			}
		case "callback":
			callback = v
			if v.Kind() != lua.KindFunction {
				raise(t, "callback argument given to redis.register_function must be a function")
			}
		case "flags":
			list := v.AsTable()
			if list == nil {
				raise(t, "flags argument to redis.register_function must be a table representing function flags")
			}
			for i := 1; !list.GetInt(i).IsNil(); i++ {
				name, _ := list.GetInt(i).AsString()
				flag, ok := flagOf(strings.ToLower(name))
				if !ok {
					raise(t, "unknown flag given")
				}
				f.Flags |= flag
			}
		default:
			raise(t, "unknown argument given to redis.register_function")
		}
	}
	if !named {
		raise(t, "redis.register_function must get a function name argument")
	}
	if callback.IsNil() {
		raise(t, "redis.register_function must get a callback argument")
	}
	return f, callback
}
