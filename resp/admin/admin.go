package admin

import "github.com/kindredkv/kindred/resp/command"

// moduleSpec is MODULE, for the clients and tools that call it. Kindred has no modules.

func moduleSpec() command.Spec {
	module := func(s command.Spec) command.Spec {
		s.Flags, s.Group, s.Complexity, s.Summary = command.NoAsyncLoading|command.Admin|command.NoScript,
			"server", "O(1)", "Not supported: a node has no modules."
		return s
	}
	return command.Spec{
		Name: "module", Arity: -2, Group: "server", Since: "4.0.0", Complexity: "Depends on subcommand.",
		Summary: "A container for commands about modules: there are none.",
		Subcommands: []command.Spec{
			{
				Name: "list", Arity: 2, Flags: command.Admin | command.NoScript,
				Tips: []string{"nondeterministic_output_order"}, Group: "server",
				Since: "4.0.0", Complexity: "O(N) where N is the number of loaded modules.",
				Summary: "Returns nothing: no module is loaded.",
				Local:   emptyArray,
			},
			module(command.Spec{
				Name: "load", Arity: -3, Usage: "<path> [<arg> ...]", Since: "4.0.0", Local: noModules,
			}),
			module(command.Spec{
				Name: "loadex", Arity: -3, Usage: "<path> [CONFIG <name> <value>] ... [ARGS <arg> ...]",
				Since: "7.0.0", Local: noModules,
			}),
			module(command.Spec{Name: "unload", Arity: 3, Usage: "<name>", Since: "4.0.0",
				Local: func(r *command.Request) {
					r.Fail("ERR Error unloading module: no such module with that name")
				}}),
			command.HelpSpec("5.0.0", "server", 0),
		},
	}
}

func noModules(r *command.Request) {
	r.Fail("ERR modules cannot be loaded here: FUNCTION LOAD adds commands in Lua")
}

func emptyArray(r *command.Request) { r.Reply.Array(0) }
