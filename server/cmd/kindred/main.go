// Command kindred is the server and its command-line tools. See docs/configuration.md for the directives of serve.
package main

import (
	"fmt"
	"io"
	"os"
	"reflect"
	"time"

	"github.com/alecthomas/kong"

	"github.com/kindredkv/kindred/server"
	"github.com/kindredkv/kindred/server/cli"
	"github.com/kindredkv/kindred/server/config"
)

var program struct {
	Serve serveCommand `cmd:"" help:"Run a node." passthrough:""`
	Demo  demoCommand  `cmd:"" help:"Show five nodes on this machine, with load on them and the console open."`
	cli.Commands
	DemoNode demoNodeCommand `cmd:"" hidden:"" passthrough:""`
	Version  versionCommand  `cmd:"" help:"Print the version."`
}

func main() {
	os.Args = append(os.Args[:1:1], cli.Arrange(os.Args[1:])...)
	options := []kong.Option{
		kong.Name("kindred"), kong.UsageOnError(), kong.BindTo(os.Stdout, (*io.Writer)(nil)),
		kong.Description("A Redis-protocol, leaderless, always-writable cache-store."),
		kong.KindMapper(reflect.String, kong.MapperFunc(decodeString)),
	}
	if ctx := kong.Parse(&program, options...); ctx.Selected().Name != "serve" {
		ctx.FatalIfErrorf(ctx.Run(cli.Replayer(server.Replay)))
		return
	}
	// A node does not keep the parser, which is a megabyte of small objects for every garbage collection to trace.
	if err := program.Serve.Run(os.Stdout); err != nil {
		parser := kong.Must(&program, options...)
		time.AfterFunc(reportTimeout, func() { os.Exit(1) })
		parser.FatalIfErrorf(err)
	}
}

// reportTimeout limits the wait for a standard error that is blocked, when a node has failed.
const reportTimeout = 2 * time.Second

// decodeString takes an argument byte for byte. kong's own mapper goes through JSON, which replaces invalid UTF-8.
func decodeString(ctx *kong.DecodeContext, target reflect.Value) error {
	token, err := ctx.Scan.PopValue("string")
	if err == nil {
		target.SetString(fmt.Sprint(token.Value))
	}
	return err
}

type serveCommand struct {
	Args []string `arg:"" optional:"" name:"file-or-directive" help:"[FILE] [--directive value …]; FILE - is standard input."`
}

// Run runs a node until it is stopped. All arguments are directives, so kong passes the help flags through too. After a
// directive, a help flag is that directive's value.
func (c *serveCommand) Run(out io.Writer) error {
	if len(c.Args) > 0 && (c.Args[0] == "--help" || c.Args[0] == "-h") {
		return config.WriteHelp(out)
	}
	return server.Run(c.Args, os.Stdin, os.Stderr, version)
}

type versionCommand struct{}

// Run prints the version.
func (versionCommand) Run() error {
	fmt.Println("kindred", version)
	return nil
}
