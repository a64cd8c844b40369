package command

import "slices"

// OnKeys reports whether a command has key arguments. Shard channels, which are only routed like keys, do not count.
func (s *Spec) OnKeys() bool {
	return (s.FirstKey > 0 || s.NumKeys > 0 || s.Keyword != "") &&
		(len(s.KeyFlags) == 0 || s.KeyFlags[0]&KeyNotKey == 0)
}

// Publishes reports whether a command sends a message.
func (s *Spec) Publishes() bool { return s.fullName == "publish" || s.fullName == "spublish" }

// RunsInMulti reports whether a command is run between MULTI and EXEC instead of queued.
func (s *Spec) RunsInMulti() bool {
	switch s.Name {
	case "multi", "exec", "discard", "watch", "quit", "reset":
		return s.Parent == nil
	default:
		return false
	}
}

// ChangesNothing reports whether a command has no effect on keys.
func (s *Spec) ChangesNothing() bool {
	return s.Flags&WriteFlag == 0 && (!s.IsScript || s.Flags&ReadOnly != 0)
}

// HasEffect reports whether a command may change keys or send a message, so that it must not run twice.
func (s *Spec) HasEffect() bool { return !s.ChangesNothing() || s.Publishes() }

// NeedsTransaction reports whether a command's MayWait must run in a transaction to be atomic.
func (s *Spec) NeedsTransaction() bool {
	return s.IsScript || (s.OnKeys() && s.Flags&(NoScript|Blocking) == 0 && !s.WaitsLong)
}

// ChangesDatabases reports whether a command is FLUSHDB, FLUSHALL or SWAPDB.
func (s *Spec) ChangesDatabases() bool { return s.Flushes() || s.fullName == "swapdb" }

func (s *Spec) Flushes() bool { return s.fullName == "flushall" || s.fullName == "flushdb" }

// Wraps reports whether a command is a prefix such as QUORUM, with another command after it.
func (s *Spec) Wraps(args [][]byte) bool {
	if s.Inner == nil {
		return false
	}
	_, inner := CutInner(args)
	return len(inner) > 0
}

// CutInner splits a command that has Inner at "--". inner is empty if no command follows.
func CutInner(args [][]byte) (outer, inner [][]byte) {
	if at := slices.IndexFunc(args, func(arg []byte) bool { return string(arg) == "--" }); at > 0 {
		return args[:at], args[at+1:]
	}
	return args, nil
}
