package command

import (
	"errors"
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Error replies.
const (
	ErrNotInteger  = "ERR value is not an integer or out of range"
	ErrSyntax      = "ERR syntax error"
	ErrPositive    = "ERR value is out of range, must be positive"
	ErrDatabase    = "ERR DB index is out of range"
	errNoAuth      = "NOAUTH Authentication required."
	errLoading     = "LOADING Redis is loading the dataset in memory"
	ErrOutOfMemory = "OOM command not allowed when used memory > 'maxmemory'."
	ErrDiskFull    = "MISCONF the disk is nearly full: commands that may add to it are refused, those that remove " +
		"keys are taken."
	ErrCrossSlot    = "CROSSSLOT Keys in request don't hash to the same slot"
	ErrReplyTooLong = "ERR the reply would be too long: ask for less at once"
	// ErrWrongType is the reply to a command on a key of another type.
	ErrWrongType = "WRONGTYPE Operation against a key holding the wrong kind of value"
)

// ReplyError is an error whose text is an error reply of Redis, word for word.
type ReplyError string

func (e ReplyError) Error() string { return string(e) }

// ErrorText converts an error from the cluster to an error reply.
func ErrorText(err error) string {
	switch {
	case errors.Is(err, ErrExecOOM):
		return err.Error()
	case errors.Is(err, region.ErrLoading):
		return "LOADING " + err.Error()
	case errors.Is(err, region.ErrReadOnly):
		return "READONLY " + err.Error()
	case errors.Is(err, cluster.ErrNoRoom), errors.Is(err, engine.ErrDiskFull):
		return ErrDiskFull
	case errors.Is(err, cluster.ErrClusterDown):
		return "CLUSTERDOWN " + err.Error()
	case errors.Is(err, cluster.ErrClosed):
		return "CLUSTERDOWN " + err.Error()
	case errors.Is(err, cluster.ErrNoQuorum), errors.Is(err, cluster.ErrIndeterminate):
		return "NOQUORUM " + err.Error()
	case errors.Is(err, cluster.ErrLate):
		return "TRYAGAIN " + err.Error()
	case errors.Is(err, ring.ErrImpossibleQuorum):
		return "ERR " + err.Error()
	default:
		return "ERR " + err.Error()
	}
}

// ErrorTextFor is ErrorText for a client of this node. The store and the cluster treat other causes as a nearly
// full disk, and nodes that forward requests recognize that text, so only clients are told the difference.
func (h *Handler) ErrorTextFor(s *frontend.Session, err error) string {
	text := ErrorText(err)
	if text == ErrDiskFull && !s.Forwarded {
		if cause := h.DiskFullCause(); !errors.Is(cause, engine.ErrDiskFull) {
			return "MISCONF " + cause.Error() + ": commands that may add data are refused."
		}
	}
	return text
}

// maxQuoted bounds what an error quotes of a command, as in Redis.
const maxQuoted = 128

// Unknown returns the error reply for an unknown command or subcommand.
func (t *Table) Unknown(args [][]byte) string {
	if container := lookupFold(t.ByName, args[0]); container != nil {
		return "ERR unknown subcommand '" + Quoted(args[1]) + "'. Try " + strings.ToUpper(Quoted(args[0])) + " HELP."
	}
	if what := Unsupported(args[0]); what != "" { // clients detect a missing module by the first words
		return "ERR unknown command '" + Quoted(args[0]) + "': Kindred does not support " + what
	}
	var b strings.Builder
	for _, arg := range args[1:] {
		if b.Len() >= maxQuoted {
			break
		}
		b.WriteString("'" + string(arg[:min(len(arg), maxQuoted-b.Len())]) + "' ")
	}
	return "ERR unknown command '" + Quoted(args[0]) + "', with args beginning with: " + b.String()
}

// SubcommandError returns the error reply for a subcommand with invalid arguments.
func SubcommandError(container *Spec, args [][]byte) string {
	return "ERR unknown subcommand or wrong number of arguments for '" + Quoted(args[1]) + "'. Try " +
		strings.ToUpper(container.Name) + " HELP."
}

// WrongArity returns the error reply for a wrong number of arguments.
func WrongArity(s *Spec) string {
	return "ERR wrong number of arguments for '" + s.fullName + "' command"
}

// Quoted truncates an argument for use in an error. The writer sanitizes line breaks.
func Quoted(arg []byte) string { return string(arg[:min(len(arg), maxQuoted)]) }
