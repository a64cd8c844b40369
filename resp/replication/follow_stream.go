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
	to := sourceStream{sourceFollower: f, applier: a, conn: f.s.newConn()}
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
	conn    *LocalConn // for what does not go through the applier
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
	switch {
	case len(u.Commands) == 0:
		err = s.applier.Pass(u)
	case parts.flushes:
		s.changed, err = u.End, s.flushSlots(ctx, u)
	default:
		s.changed, err = u.End, s.applier.Do(u)
	}
	if err == nil && len(parts.messages) > 0 && len(parts.data) > 0 {
		err = s.applier.Wait() // a subscriber may look at what the transaction has changed
	}
	if err != nil {
		return err
	}
	if parts.wantsAck {
		s.refresh()
		s.acknowledge()
	}
	return s.publish(parts.messages)
}

// publish delivers messages to subscribers. Sentinels' hello messages update the master's address instead.
func (s sourceStream) publish(messages [][][]byte) error {
	for _, args := range messages {
		if len(args) != 3 || string(args[1]) != helloChannel {
			if _, err := s.conn.Run([]Command{{Args: args}}); err != nil {
				return err
			}
			continue
		}
		var replicas []string
		s.change(func(*Progress) { replicas = slices.Concat(s.seenPeers, s.at.Peers) })
		if to := s.sentinels.hello(string(args[2]), replicas); to != "" && !s.target().Replica {
			p := s.progress()
			s.relocate(p.Address, to, append(slices.Clone(p.Peers), p.Address))
		}
	}
	return nil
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
