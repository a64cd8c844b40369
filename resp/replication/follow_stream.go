package replication

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/kindredkv/kindred/resp/command"
)

// follow applies the stream from the follower's offset on. What was received is applied when it returns.
func (f *sourceFollower) follow(ctx context.Context, in io.Reader) error {
	p := f.progress()
	found, err := f.s.checkpointsOf(ctx, p.Marks)
	if err != nil {
		return err
	}
	base, db := p.Offset, p.Database
	f.change(func(p *Progress) {
		if f.here {
			db = f.last
		} else {
			f.changed, f.bases = base, nil
		}
		p.Phase, p.Error = command.FollowStream, ""
		f.base, f.here, f.applied, f.arrivals = base, false, nil, nil
		f.bases = slices.DeleteFunc(f.bases, func(b databaseAt) bool { return b.offset >= base })
		f.bases = append(f.bases, databaseAt{base, db})
	})
	settled := func(int64) error { return f.resolve(ctx) }
	a, end := f.begin(ctx,
		ApplierOptions{Source: p.Marks, Checkpoints: found, InDoubt: f.markInDoubt, Settled: settled})
	defer end()
	if err := f.s.saveProgress(f); err != nil {
		return err
	}
	f.acknowledge() // after a diskless snapshot the master waits for it
	to := sourceStream{sourceFollower: f, applier: a}
	units := &Units{Commands: NewCommands(in), Database: db}
	for {
		u, err := units.Next()
		if err != nil {
			return to.end(err, db)
		}
		u.Begin, u.End = u.Begin+base, u.End+base
		if db != units.Database {
			db = units.Database
			f.change(func(*Progress) { f.bases = append(f.bases, databaseAt{u.End, db}) })
		}
		if err := to.apply(ctx, u); err != nil {
			return err
		}
	}
}

// sourceStream applies the units of one connection.
type sourceStream struct {
	*sourceFollower
	applier *Applier
}

// end waits for the units that were read before an error. db is the database after the last complete unit.
func (s sourceStream) end(cause error, db int) error {
	if errors.Is(cause, ErrFormat) {
		s.change(func(p *Progress) { p.ReplID = "" }) // forces a snapshot
	}
	if err := s.applier.Wait(); err != nil {
		return err
	}
	s.refresh()
	s.change(func(*Progress) { s.here, s.last = true, db })
	return cause
}

// apply takes one unit.
func (s sourceStream) apply(ctx context.Context, u *Unit) (err error) {
	u.canonicalize(s.s.o.Handler.Handler)
	parts := classify(s.s.o.Handler.Table(), s.slots, u.Commands)
	u.Commands = parts.data
	for _, args := range parts.messages {
		if len(args) == 3 && string(args[1]) == helloChannel {
			s.hello(string(args[2]))
		} else {
			u.Messages = append(u.Messages, args)
		}
	}
	if len(u.Commands) > 0 {
		s.changed = u.End
	}
	if parts.flushes {
		err = s.flushSlots(ctx, u)
	} else {
		err = s.applier.Do(u)
	}
	if err == nil && parts.wantsAck {
		s.refresh()
		s.acknowledge()
	}
	return err
}

// hello updates the master's address from a Sentinel's message.
func (s sourceStream) hello(message string) {
	var replicas []string
	s.change(func(*Progress) { replicas = slices.Concat(s.seenPeers, s.at.Peers) })
	if to := s.sentinels.hello(message, replicas); to != "" && !s.target().Replica {
		p := s.progress()
		s.relocate(p.Address, to, append(slices.Clone(p.Peers), p.Address))
	}
}

// flushSlots applies a unit in which a Redis Cluster master empties slots. It has no checkpoints.
func (s sourceStream) flushSlots(ctx context.Context, u *Unit) error {
	if err := errors.Join(s.applier.Wait(), s.markInDoubt()); err != nil {
		return err
	}
	if err := s.applier.flushSlots(ctx, s.s.o.Handler, s.slots, u); err != nil {
		return err
	}
	return s.resolve(ctx)
}
