package command

// OnKeys reports whether a command works on keys that it names. Names of sharded channels only stand in their place.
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
	return s.Flags&WriteFlag == 0 && (!s.Steps || s.Flags&ReadOnly != 0)
}

// NeedsTransaction reports whether a command that MayWait runs is to run as a step, so that what it does takes effect
// at once. MOVE sees to that itself.
func (s *Spec) NeedsTransaction() bool {
	return s.Steps || s.OnKeys() && s.Flags&(NoScript|Blocking) == 0 && !s.Waits && s.fullName != "move"
}

// ChangesDatabases reports whether a command is FLUSHDB, FLUSHALL or SWAPDB.
func (s *Spec) ChangesDatabases() bool { return s.Flushes() || s.fullName == "swapdb" }

func (s *Spec) Flushes() bool { return s.fullName == "flushall" || s.fullName == "flushdb" }
