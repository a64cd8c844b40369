package connection

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

func QuorumSpec() command.Spec {
	return command.Spec{
		Name:  "quorum",
		Usage: "[RESET] [R <r>] [W <w>] [REGIONS <count>] [SLOPPY|STRICT|SERIAL] [-- (<command> [<arg> ...])]",
		Arity: -1, Flags: command.NoScript | command.Loading | command.Stale | command.Fast,
		Category: command.CatConnection, Group: "connection",
		Since: command.Kindred, Complexity: "O(1)",
		Summary: "Shows or sets how many replicas answer reads and confirm writes, for the connection or for one " +
			"command.",
		Inner: quorumInner, Secrets: quorumSecrets,
	}
}

// quorumSecrets redacts all that follows the options. A command there is logged by itself once it has been accepted;
// otherwise it may be misspelled or renamed, so nobody knows which arguments are passwords.
func quorumSecrets(_ *command.Handler, args [][]byte) func(int) bool {
	other := slices.IndexFunc(args[1:], func(arg []byte) bool {
		_, isNumber := wire.ParseInt(arg)
		return !isNumber && !slices.ContainsFunc(quorumWords, func(w string) bool { return command.EqualFold(arg, w) })
	})
	return func(i int) bool { return other >= 0 && i > other }
}

var quorumWords = []string{"reset", "sloppy", "strict", "serial", "regions", "r", "w"}

// QUORUM [R n] [W n] [REGIONS n] [SLOPPY | STRICT | SERIAL] [RESET] [-- command [arg ...]]
//
// Without arguments it returns the effective settings: {r, w, n, mode, source}. With options it sets them for the
// connection; omitted ones are unchanged, and a leading RESET restores the node's configuration. With -- they apply
// only to the command that follows. A quorum that N replicas cannot meet is an error and changes nothing.
func quorumInner(r *command.Request) [][]byte {
	choice, i, ok := r.Quorum, 1, true
	for i < len(r.Args) && string(r.Args[i]) != "--" && ok {
		i, ok = quorumOption(r, &choice, i)
	}
	if !ok {
		return nil
	}
	if err := choice.Validate(r.Settings().Replicas); err != nil {
		r.FailErr(err)
		return nil
	}
	if s := r.Session; choice.W != 0 {
		s.LowestW = min(choice.W, cmp.Or(s.LowestW, choice.W))
	}
	switch {
	case i == len(r.Args)-1: // a -- with no command after it
		r.Fail(command.ErrSyntax)
	case i < len(r.Args):
		if inner := r.Handler.PublicTable().Find(r.Args[i+1:]); inner != nil && inner.Inner != nil {
			r.Fail("ERR QUORUM cannot be nested")
			return nil
		}
		r.Quorum = choice
		return r.Args[i+1:]
	case len(r.Args) == 1:
		showQuorum(r)
	default:
		r.Session.Quorum = choice
		r.OK()
	}
	return nil
}

// quorumOption parses the option at argument i and returns the index of the next one. It replies with an error if the
// option is invalid.
func quorumOption(r *command.Request, choice *ring.Quorum, i int) (next int, ok bool) {
	switch {
	case r.Is(i, "reset") && i == 1:
		*choice = ring.Quorum{}
	case r.Is(i, "sloppy"):
		choice.Strict = ring.Sloppy
	case r.Is(i, "strict"):
		choice.Strict = ring.Strict
	case r.Is(i, "serial"):
		choice.Strict = ring.Serial
	case r.Is(i, "regions") && i+1 < len(r.Args):
		n, _ := wire.ParseInt(r.Args[i+1])
		if linked := r.Handler.Cluster.Regions().Count(); n < 1 || n > int64(linked) {
			r.FailErr(fmt.Errorf("%w: REGIONS is 1 to %d, the number of regions", ring.ErrImpossibleQuorum, linked))
			return 0, false
		}
		choice.Regions = uint8(n)
		i++
	case (r.Is(i, "r") || r.Is(i, "w")) && i+1 < len(r.Args):
		n, ok := wire.ParseInt(r.Args[i+1])
		if !ok || n < 1 || n > int64(r.Settings().Replicas) {
			r.FailErr(fmt.Errorf("%w: a key has %d replicas, so R and W are 1 to %d", ring.ErrImpossibleQuorum,
				r.Settings().Replicas, r.Settings().Replicas))
			return 0, false
		}
		if r.Is(i, "r") {
			choice.R = uint8(n)
		} else {
			choice.W = uint8(n)
		}
		i++
	default:
		r.Fail(command.ErrSyntax)
		return 0, false
	}
	return i + 1, true
}

func showQuorum(r *command.Request) {
	settings := r.Settings()
	choice := r.Quorum.Or(settings.Quorum())
	mode, source := "sloppy", "configuration"
	switch choice.Strict {
	case ring.Strict:
		mode = "strict"
	case ring.Serial:
		mode = "serial"
	}
	if r.Quorum != (ring.Quorum{}) {
		source = "connection"
	}
	w := r.Reply
	w.Map(5 + int(min(1, choice.Regions)))
	w.BulkString("r")
	w.Int(int64(choice.R))
	w.BulkString("w")
	w.Int(int64(choice.W))
	w.BulkString("n")
	w.Int(int64(settings.Replicas))
	w.BulkString("mode")
	w.BulkString(mode)
	w.BulkString("source")
	w.BulkString(source)
	if choice.Regions > 0 {
		w.BulkString("regions")
		w.Int(int64(choice.Regions))
	}
}
