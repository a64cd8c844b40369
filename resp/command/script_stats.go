package command

// scriptCalls count the commands that the scripts of a run have called. Only the run that takes effect is added to
// INFO commandstats. Their time is that of the script.
type scriptCalls []callCount

type callCount struct {
	spec                    *Spec
	calls, failed, rejected int64
}

// of returns the counters of a command. They are valid until the next call.
func (c *scriptCalls) of(spec *Spec) *callCount {
	for i := range *c {
		if (*c)[i].spec == spec {
			return &(*c)[i]
		}
	}
	*c = append(*c, callCount{spec: spec})
	return &(*c)[len(*c)-1]
}

func (s *stats) addCalls(calls ...callCount) {
	for _, c := range calls {
		of := &s.Commands[c.spec.ID]
		of.Calls.Add(c.calls)
		s.Processed.Add(c.calls)
		if c.failed+c.rejected > 0 {
			of.Failed.Add(c.failed)
			of.Rejected.Add(c.rejected)
		}
	}
}
