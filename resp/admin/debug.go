package admin

import (
	"math"
	"net/netip"
	"strconv"
	"time"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

const errDebug = "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", you can " +
	"run it " +
	"from a local connection, otherwise you need to set this option in the configuration file, and then restart the " +
	"server."

// DEBUG implements what the tests of client libraries need: SLEEP seconds, which blocks only this connection, ERROR
// text, and PROTOCOL type. SET-ACTIVE-EXPIRE is accepted and ignored.
func debug(r *command.Request) {
	mode := r.Settings().EnableDebugCommand
	switch {
	case mode == "no" || (mode == "local" && !loopback(r.Session.RemoteAddr)):
		r.Fail(errDebug)
	case len(r.Args) != 3:
		r.Fail(command.SubcommandError(r.Spec(), r.Args))
	case r.Is(1, "sleep"):
		seconds, err := strconv.ParseFloat(string(r.Args[2]), 64)
		if err != nil || !(seconds >= 0 && seconds <= math.MaxInt64/1e9) {
			r.Fail("ERR value is not a valid float")
			return
		}
		command.Sleep(r.Ctx, time.Duration(seconds*float64(time.Second)))
		r.OK()
	case r.Is(1, "error"):
		r.Fail(string(r.Args[2]))
	case r.Is(1, "protocol"):
		debugProtocol(r)
	case r.Is(1, "set-active-expire"):
		r.OK()
	default:
		r.Fail(command.SubcommandError(r.Spec(), r.Args))
	}
}

func loopback(address string) bool {
	a, err := netip.ParseAddrPort(address)
	return err == nil && a.Addr().Unmap().IsLoopback()
}

// debugProtocol replies with the same value of the requested type as Redis.
func debugProtocol(r *command.Request) {
	w := r.Reply
	three := func(value func(n int)) {
		for n := range 3 {
			w.Int(int64(n))
			value(n)
		}
	}
	nothing := func(int) {}
	switch {
	case r.Is(2, "string"):
		w.BulkString("Hello World")
	case r.Is(2, "integer"):
		w.Int(12345)
	case r.Is(2, "double"):
		w.Double(3.141)
	case r.Is(2, "bignum"):
		w.BigNumber("1234567999999999999999999999999999999")
	case r.Is(2, "null"):
		w.Null()
	case r.Is(2, "array"):
		w.Array(3)
		three(nothing)
	case r.Is(2, "set"):
		w.Set(3)
		three(nothing)
	case r.Is(2, "map"):
		w.Map(3)
		three(func(n int) { w.Bool(n == 1) })
	case r.Is(2, "attrib"):
		debugAttribute(w)
	case r.Is(2, "push") && w.Proto != 3:
		r.Fail("ERR RESP2 is not supported by this command")
	case r.Is(2, "push"):
		w.Push(2)
		w.BulkString("server-cpu-usage")
		w.Int(42)
		w.BulkString("Some real reply following the push reply")
	case r.Is(2, "verbatim"):
		w.Verbatim("txt", "This is a verbatim\nstring")
	case r.Is(2, "true"), r.Is(2, "false"):
		w.Bool(r.Is(2, "true"))
	default:
		r.Fail("ERR Wrong protocol type name. Please use one of the following: " +
			"string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false")
	}
}

func debugAttribute(w *resp.Writer) {
	if w.Attribute(1) {
		w.BulkString("key-popularity")
		w.Array(2)
		w.BulkString("key:123")
		w.Int(90)
	}
	w.BulkString("Some real reply following the attribute")
}
