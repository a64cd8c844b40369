package connection

import (
	"fmt"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

const (
	errNoProto    = "NOPROTO unsupported protocol version"
	errClientName = "ERR Client names cannot contain spaces, newlines or special characters."
)

// Specs returns the specs of the connection commands, including COMMAND.
func Specs() []command.Spec {
	row := func(s command.Spec) command.Spec {
		s.Category, s.Group, s.Complexity = command.CatConnection, "connection", "O(1)"
		s.Flags |= command.Fast
		return s
	}
	const early = command.NoScript | command.Loading | command.Stale | command.NoAuth | command.AllowBusy
	specs := []command.Spec{
		row(command.Spec{
			Name: "auth", Usage: "[<username>] <password>",
			Arity: -2, Flags: early, Since: "1.0.0",
			Summary: "Authenticates the connection.", Local: auth, Secrets: command.SecretsFrom(1),
		}),
		row(command.Spec{
			Name: "echo", Usage: "<message>",
			Arity: 2, Flags: command.Loading | command.Stale, Since: "1.0.0",
			Summary: "Returns its argument.", Local: echo,
		}),
		row(command.Spec{
			Name: "hello", Usage: "[<protover> [AUTH <username> <password>] [SETNAME <clientname>]]",
			Arity: -1, Flags: early, Since: "6.0.0",
			Summary: "Performs the handshake and sets the protocol version.", Local: hello,
			Secrets: command.SecretsAfter(2, map[string]int{"auth": 2}),
		}),
		row(command.Spec{
			Name: "ping", Usage: "[<message>]",
			Arity: -1, Tips: []string{"request_policy:all_shards", "response_policy:all_succeeded"}, Since: "1.0.0",
			Summary: "Answers PONG, or with its argument.", Local: ping,
		}),
		row(command.Spec{
			Name: "quit", Arity: -1, Flags: early, Since: "1.0.0", Summary: "Closes the connection.", Local: quit,
			Deprecated: "just closing the connection", DeprecatedSince: "7.2.0",
		}),
		row(command.Spec{
			Name: "reset", Arity: 1, Flags: early, Since: "6.2.0",
			Summary: "Resets the connection to its initial state.", Local: reset,
		}),
		row(command.Spec{
			Name: "select", Usage: "<index>",
			Arity: 2, Flags: command.Loading | command.Stale, Since: "1.0.0",
			Summary: "Changes the database.", Local: selectDatabase,
		}),
		clientSpec(),
	}
	return append(specs, commandSpecs()...)
}

// PING [message]
func ping(r *command.Request) {
	switch len(r.Args) {
	case 1:
		if inSubscribeMode(r) {
			pongSubscriber(r, nil)
			return
		}
		r.Reply.SimpleString("PONG")
	case 2:
		if inSubscribeMode(r) {
			pongSubscriber(r, r.Args[1])
			return
		}
		r.Reply.Bulk(r.Args[1])
	default:
		r.Fail(command.WrongArity(r.Spec()))
	}
}

func echo(r *command.Request) { r.Reply.Bulk(r.Args[1]) }

func quit(r *command.Request) {
	r.Session.Close = true
	r.OK()
}

// SELECT index
func selectDatabase(r *command.Request) {
	n, ok := r.Int(1)
	switch {
	case !ok:
	case r.OnlyDatabaseZero() && n != 0:
		r.Fail("ERR SELECT is not allowed in cluster mode")
	case !r.HasDatabase(n):
		r.Fail("ERR DB index is out of range")
	default:
		r.Session.Update(func() { r.Session.DB = uint8(n) })
		r.OK()
	}
}

// AUTH [user] password
func auth(r *command.Request) {
	user, password := acl.Default, r.Args[1]
	switch {
	case len(r.Args) > 3:
		r.Fail(command.ErrSyntax)
		return
	case len(r.Args) == 3:
		user, password = string(r.Args[1]), r.Args[2]
	case r.Handler.DefaultUser().NoPass():
		r.Fail("ERR AUTH <password> called without any password configured for the default user. " +
			"Are you sure your configuration is correct?")
		return
	}
	refusal := r.Authenticate(user, password)
	if refusal != "" {
		r.Fail(refusal)
		return
	}
	r.OK()
}

// HELLO [protover [AUTH user password] [SETNAME name]]
func hello(r *command.Request) {
	s := r.Session
	proto := s.Out.Proto
	if len(r.Args) > 1 {
		n, ok := wire.ParseInt(r.Args[1])
		switch {
		case !ok:
			r.Fail("ERR Protocol version is not an integer or out of range")
			return
		case n != 2 && n != 3:
			r.Fail(errNoProto)
			return
		}
		proto = uint8(n)
	}
	o, errText := helloOptions(r.Args[min(2, len(r.Args)):])
	if errText == "" && o.password != nil {
		errText = r.Authenticate(o.user, o.password)
	}
	switch {
	case errText != "":
		r.Fail(errText)
		return
	case !s.Authenticated:
		r.Fail("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH " +
			"<user> <pass> option can be used to authenticate the client and select the RESP protocol version at the " +
			"same time")
		return
	}
	if o.named {
		s.Update(func() { s.Name = o.name })
	}
	s.SetProto(proto)
	r.Reply.Proto = proto // in EXEC, this is not the session's writer
	replyHello(r)
}

type helloArgs struct {
	user     string
	password []byte
	name     string
	named    bool
}

func helloOptions(args [][]byte) (o helloArgs, errText string) {
	for i := 0; i < len(args); i++ {
		switch {
		case command.EqualFold(args[i], "auth") && i+2 < len(args):
			o.user, o.password = string(args[i+1]), args[i+2]
			i += 2
		case command.EqualFold(args[i], "setname") && i+1 < len(args):
			if !printable(args[i+1]) {
				return o, errClientName
			}
			o.name, o.named = string(args[i+1]), true
			i++
		default:
			return o, fmt.Sprintf("ERR Syntax error in HELLO option '%s'", command.Quoted(args[i]))
		}
	}
	return o, ""
}

// replyHello writes the reply to HELLO.
func replyHello(r *command.Request) {
	mode := "standalone"
	if r.Session.Persona == frontend.Cluster {
		mode = "cluster"
	}
	w := r.Reply
	w.Map(7)
	w.BulkString("server")
	w.BulkString("redis")
	w.BulkString("version")
	w.BulkString(command.RedisVersion)
	w.BulkString("proto")
	w.Int(int64(w.Proto))
	w.BulkString("id")
	w.Int(int64(r.Session.ID))
	w.BulkString("mode")
	w.BulkString(mode)
	w.BulkString("role")
	w.BulkString("master")
	w.BulkString("modules")
	w.Array(0)
}

// RESET
func reset(r *command.Request) {
	s := r.Session
	Of(r.Handler).EndSession(s)
	s.TakePushes()
	s.Update(func() {
		s.DB, s.Name = 0, ""
		s.NoEvict, s.NoTouch = false, false
	})
	command.EndMulti(s)
	s.Quorum = ring.Quorum{}
	r.Handler.ResetUser(s)
	s.SetProto(2)
	s.SetReplies(frontend.ReplyOn)
	r.Reply.SimpleString("RESET")
}

// printable reports whether all bytes are visible ASCII, as required of names that CLIENT LIST shows.
func printable(b []byte) bool {
	for _, c := range b {
		if c < '!' || c > '~' {
			return false
		}
	}
	return true
}
