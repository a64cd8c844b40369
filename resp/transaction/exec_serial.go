package transaction

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/resp/command"
)

// splitsSerial returns a command that would separate keyed commands of a serial transaction, or nil.
func (e *execution) splitsSerial(commands [][][]byte) (splitter *command.Spec) {
	h, quorum := e.r.Handler, e.r.Quorum
	var names [][]byte
	var between *command.Spec // since the first keyed command
	keyed := false
	for _, args := range commands {
		spec := h.Table().Find(args)
		if spec.Inner != nil {
			var options [][]byte
			options, args = command.CutInner(args)
			quorum = quorum.Max(e.r.Session.Quorum)
			if slices.ContainsFunc(options, func(o []byte) bool { return command.EqualFold(o, "serial") }) {
				quorum.Strict = ring.Serial
			}
			if len(args) == 0 {
				continue
			}
			spec = h.PublicTable().Find(args)
		}
		switch {
		case spec == nil || !spec.ArityOK(len(args)):
		case spec.OnKeys():
			names, keyed, splitter = spec.AppendKeyNames(names, args), true, between
		case keyed && between == nil && !e.joins(spec, true) && !mayRunAhead(spec):
			between = spec
		}
	}
	for _, w := range e.watched {
		names = append(names, []byte(w.Name))
	}
	if splitter == nil || e.r.Session.Replay || !h.Cluster.IsSerial(quorum, names) {
		return nil
	}
	return splitter
}
