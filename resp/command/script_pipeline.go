package command

import (
	"errors"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp"
)

// Scripts that come one behind the other in a pipeline run as one step: there is one exchange of messages for all of them, and each store writes once. A script
// that does not fit in, since it takes long or is killed, ends the step without effect. Then each runs by itself.

const (
	// mostAtOnce bounds the scripts of a step.
	mostAtOnce = 32
	// longestAtOnce is about how long their step may keep others waiting.
	longestAtOnce = 5 * time.Millisecond
)

// errSingly says that scripts do not fit into one step.
var errSingly = errors.New("the scripts run one by one")

// scripted runs a script, function or the like that ended the stretch. It reports true when that is done; otherwise the pipeline goes on later.
func (p *pipeline) scripted() bool {
	if all := p.scriptsBehind(); len(all) > 1 {
		return p.scriptedAtOnce(all)
	}
	return p.stepped()
}

// scriptsBehind takes the script that ended the stretch, and those that follow it at once under the same quorum. There are none when it runs by itself.
func (p *pipeline) scriptsBehind() (all []Request) {
	if p.singly > 0 {
		p.singly--
		return nil
	}
	first := p.request
	for len(all) < mostAtOnce && p.mayJoin() {
		args := p.batch[p.next]
		if spec := p.h.table.Find(args); spec == nil || !spec.Steps || p.refuse(spec, args) != "" {
			break
		}
		if all == nil {
			all = append(make([]Request, 0, min(1+len(p.batch)-p.next, mostAtOnce)), first)
		}
		p.next++
		p.set(p.h.table.Find(args), args, p.s.Quorum)
		all = append(all, p.request)
	}
	p.request = first
	return all
}

// scriptedAtOnce is scripted for several scripts.
func (p *pipeline) scriptedAtOnce(all []Request) bool {
	p.slow = nil
	outs := make([]resp.Writer, len(all))
	keys := p.scratch.keys.Take(len(all))[:0]
	readOnly := true
	for i := range all {
		all[i].Ctx, outs[i].Proto = p.s.Context(), p.s.Out.Proto
		keys, readOnly = all[i].appendKeys(keys), readOnly && all[i].spec.changesNothing()
	}
	if !readOnly {
		p.h.wrote.Store(true)
	}
	// end replies. It reports false when the scripts are to run one by one, beginning with the first.
	end := func(err error) bool {
		if err != nil && !errors.Is(err, cluster.ErrNoQuorum) && !errors.Is(err, cluster.ErrIndeterminate) {
			p.next -= len(all) - 1
			p.singly = len(all)
			p.request, p.slow = all[0], all[0].spec
			return false
		}
		for i := range all {
			r, mark := &all[i], len(p.s.Out.Buf)
			if p.request = *r; err != nil {
				r.FailErr(err)
			} else {
				p.s.Out.Raw(outs[i].Buf)
			}
			p.replied(r.spec, mark)
		}
		p.count()
		return true
	}
	over, err := all[0].begin(keys, readOnly, func(s *Step) { s.scripts(all, outs) }, func(err error) {
		if end(err) || p.scripted() {
			p.goOn()
		}
	})
	return over && (end(err) || p.scripted())
}

// scripts runs scripts one after the other.
func (s *Step) scripts(all []Request, outs []resp.Writer) {
	s.mayLeave = true
	began, bytes := s.h.Now(), 0
	for i := range all {
		if i > 0 && (s.stopped() || bytes > largeOutput || s.h.Now().Sub(began) > longestAtOnce) {
			s.Access.Refuse(errSingly)
			return
		}
		outs[i].Buf, s.behind, s.admission = outs[i].Buf[:0], i > 0, admission{}
		s.Do(&outs[i], all[i].spec, all[i].Args)
		bytes += len(outs[i].Buf)
		if !s.last.empty() {
			s.Access.Refuse(errSingly)
		}
	}
}
