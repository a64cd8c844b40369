package coordinator

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

var sampleMark = dedup.Mark{Origin: 7, Number: 300}

// markedChange is a replicate request with the change of an attempt at a command.
func markedChange(attempt uint8) []byte {
	key, o, _ := sampleChange()
	mark := sampleMark
	mark.Attempt = attempt
	var m message
	m.change(key, effect{mark: mark, reply: []byte(":1\r\n")}, formObject, object.Append(nil, o))
	return bytes.Join(m.parts(nil), nil)
}

// markedHint is a request to keep that change.
func markedHint(attempt uint8) []byte {
	key, o, _ := sampleChange()
	mark := sampleMark
	mark.Attempt = attempt
	return joined(func(m *message) {
		m.hint(key, []ring.NodeID{ownerA}, object.Append(nil, o), effect{mark: mark, reply: []byte(":1\r\n")})
	})
}

// ridden is a replicate request of a command without a mark, whose object brings attempt 0 along.
func ridden(riders dedup.Riders) []byte {
	key, o, _ := sampleChange()
	return joined(func(m *message) { m.change(key, effect{riders: &riders}, formObject, object.Append(nil, o)) })
}

// riddenHint is a request to keep that object.
func riddenHint(riders dedup.Riders) []byte {
	key, o, _ := sampleChange()
	return joined(func(m *message) {
		m.hint(key, []ring.NodeID{ownerA}, object.Append(nil, o), effect{riders: &riders})
	})
}

func claimOf(attempt uint8) []byte {
	key, _, _ := sampleChange()
	mark := sampleMark
	mark.Attempt = attempt
	return appendMark(wire.AppendKey(nil, key), mark)
}

// TestAReplicaTakesOneAttempt: what a replica says to the coordinators of two attempts depends on which of them comes
// first.
func TestAReplicaTakesOneAttempt(t *testing.T) {
	held := wire.AppendBytes([]byte{byte(dedup.Held)}, []byte(":1\r\n"))
	rider, told := dedup.Riders{Effects: []dedup.Effect{{Mark: sampleMark, Reply: []byte(":1\r\n")}}},
		dedup.Riders{After: sampleMark}
	free := []byte{byte(dedup.Free)}
	type step struct {
		kind uint8
		b    []byte
		want []byte
	}
	for name, steps := range map[string][]step{
		"the change arrives first": {
			{KindReplicate, markedChange(0), []byte{replicaHas}}, {KindClaim, claimOf(1), held},
			{KindReplicate, markedChange(1), []byte{replicaVoid}},
		},
		"the claim arrives first": {
			{KindClaim, claimOf(1), []byte{byte(dedup.Free)}}, {KindReplicate, markedChange(0), []byte{replicaVoid}},
			{KindReplicate, markedChange(1), []byte{replicaHas}},
		},
		"the change is to be kept for another": {
			{KindHint, markedHint(0), []byte{replicaHas}}, {KindClaim, claimOf(1), held},
			{KindHint, markedHint(1), []byte{replicaVoid}},
		},
		"the change rides with another": {{KindReplicate, ridden(rider), []byte{replicaHas}},
			{KindClaim, claimOf(1), held}},
		"it rides with a hint": {{KindHint, riddenHint(rider), []byte{replicaHas}},
			{KindClaim, claimOf(1), held}},
		"it rides behind the claim": {{KindClaim, claimOf(1), free}, {KindReplicate, ridden(rider),
			[]byte{replicaRefuse}}, {KindHint, riddenHint(rider), []byte{replicaRefuse}}},
		"the message with its mark is lost": {
			{KindReplicate, ridden(told), []byte{replicaGap}}, {KindHint, riddenHint(told), []byte{replicaGap}},
			{KindReplicate, markedChange(0), []byte{replicaHas}}, {KindReplicate, ridden(told), []byte{replicaHas}},
		},
		"the command is reserved": {
			{KindReserve, claimOf(0), free}, {KindClaim, claimOf(1), []byte{byte(dedup.Unsure)}},
			{KindReplicate, markedChange(1), []byte{replicaVoid}},
			{KindReplicate, markedChange(0), []byte{replicaHas}},
		},
		"it is reserved behind the claim": {{KindClaim, claimOf(1), free},
			{KindReserve, claimOf(0), []byte{byte(dedup.Later)}}},
		"it is reserved behind an earlier attempt": {{KindReplicate, markedChange(0), []byte{replicaHas}},
			{KindReserve, claimOf(1), []byte{byte(dedup.Later)}}},
		"it comes behind the claim": {
			{KindClaim, claimOf(1), []byte{byte(dedup.Free)}}, {KindHint, markedHint(0), []byte{replicaVoid}},
			{KindHint, markedHint(1), []byte{replicaHas}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCaller(t)
			for i, s := range steps {
				if r := c.ask(t, s.kind, s.b); r.Status != StatusOK || !bytes.Equal(r.Payload, s.want) {
					t.Errorf("step %d is answered %d %x, want %x", i, r.Status, r.Payload, s.want)
				}
			}
		})
	}
}

// TestAMarkedCommandIsNotRunAgain: a coordinator that holds the effect of an earlier attempt answers as that was
// answered, and changes nothing.
func TestAMarkedCommandIsNotRunAgain(t *testing.T) {
	c := newCaller(t)
	run := func(attempt uint8) string {
		command := sampleCommand()
		command.Mark = sampleMark
		command.Mark.Attempt = attempt
		kind, payload := RunParts([]*Command{command}, 0, true)
		r := c.ask(t, kind, bytes.Join(payload, nil))
		if err := DecodeOutcomes(r.Payload, []*Command{command}, noPeers{}, ""); err != nil || command.Err != nil {
			t.Fatalf("attempt %d: %v, %v", attempt, err, command.Err)
		}
		return string(command.Reply)
	}
	first := run(0)
	before := c.content(t)
	if again := run(1); again != first {
		t.Errorf("the second attempt is answered %q, the first was %q", again, first)
	}
	if after := c.content(t); after != before {
		t.Errorf("the second attempt changed %q to %q", before, after)
	}
}

// TestAnEffectThatWasFoundOnce: a store held the effect of an earlier attempt, and is silent when it is asked again.
// The command is not run, for this store may have some of the effect. Once this store has all of it, it says so.
func TestAnEffectThatWasFoundOnce(t *testing.T) {
	c := alone(t)
	settle := func(found bool) *Command {
		command := sampleCommand()
		command.Quorum.W = 1
		command.Mark = sampleMark.Next()
		command.happened = found
		done := make(chan struct{})
		c.claimUntil([]*Command{command}, func() { close(done) }, time.Now())
		<-done
		return command
	}
	if command := settle(true); !errors.Is(command.Err, ErrNoQuorum) || len(command.Reply) > 0 {
		t.Errorf("it is answered %q, %v", command.Reply, command.Err)
	}
	item := &claimed{command: sampleCommand(), c: c, reply: []byte(":1\r\n")}
	item.command.Mark = sampleMark.Next()
	c.replica.apply(&engine.Task{Slot: item.command.Slot, Body: adopted{item}})
	if command := settle(false); command.Err != nil || string(command.Reply) != ":1\r\n" {
		t.Errorf("with the effect here it is answered %q, %v", command.Reply, command.Err)
	}
}

// TestDoubts: keys of a command whose time is over are shown to nobody until it is settled, and not for longer than one
// is ready to wait.
func TestDoubts(t *testing.T) {
	u := unsure{begun: time.Now()}
	command := sampleCommand()
	command.Mark, command.Before = sampleMark, time.Now().Add(time.Hour)
	ops := []op{{command: command, mark: command.Mark}}
	key := command.Key(command.FirstKey)
	d := beginDoubt(&u, ops)
	if u.doubts(key) {
		t.Error("a command in time makes its key doubtful")
	}
	u.hurry(d)
	if !u.doubts(key) || u.doubts(object.Key{Name: "another"}) {
		t.Errorf("doubts: its key %t, another %t", u.doubts(key), u.doubts(object.Key{Name: "another"}))
	}
	settled, late := make(chan bool, 1), make(chan bool, 1)
	if !u.wait([]*Command{command}, time.Hour, func(over bool) { settled <- over }) {
		t.Fatal("a command on the key does not wait")
	}
	if !u.wait([]*Command{command}, time.Millisecond, func(over bool) { late <- over }) {
		t.Fatal("another does not")
	}
	if <-late {
		t.Error("a command that has waited for as long as it may is told that the doubt is over")
	}
	u.end(d)
	if !<-settled {
		t.Error("a command is not told that the doubt is over")
	}
	if u.overdue() || beginDoubt(&u, []op{{command: sampleCommand()}}) != nil {
		t.Error("there is still a doubt")
	}
}

// TestRetake: a store gives up its own changes for what others hold, but never another store's.
func TestRetake(t *testing.T) {
	c := newCaller(t)
	key, theirs, _ := sampleChange()
	c.ask(t, KindRun, appendRun([]*Command{sampleCommand()}))
	own := sampleCommand().Key(sampleCommand().FirstKey)
	retake := func(key object.Key, o *object.Object) bool {
		r := &retaking{key: key, mark: sampleMark, theirs: o, rep: &c.served.replica}
		r.Slot, r.Body = key.Slot(), r
		done := make(chan struct{})
		if !c.served.Store.Do([]*engine.Task{&r.Task}, func() { close(done) }) {
			<-done
		}
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		return r.taken
	}
	if !retake(own, nil) {
		t.Error("a change of its own is kept")
	}
	if got, err := c.served.Store.Get(own); got != nil || err != nil {
		t.Errorf("the store holds %+v, %v", got, err)
	}
	c.ask(t, KindReplicate, appendReplicateItem(nil, key, object.Append(nil, theirs), nil))
	if retake(key, nil) {
		t.Error("a change of another store is given up")
	}
	if got, err := c.served.Store.Get(key); got == nil || err != nil {
		t.Errorf("the store holds %+v, %v", got, err)
	}
}

// FuzzServeMarked gives the serve side any bytes as requests about marked commands.
func FuzzServeMarked(f *testing.F) {
	command := sampleCommand()
	command.Mark = sampleMark
	_, run := RunParts([]*Command{command, sampleCommand()}, time.Hour, true)
	f.Add(uint8(0), bytes.Join(run, nil))
	f.Add(uint8(1), claimOf(1))
	f.Add(uint8(2), markedChange(0))
	f.Add(uint8(3), markedHint(0))
	f.Add(uint8(1), binary.AppendUvarint(nil, 1<<40))
	riders := dedup.Riders{After: sampleMark, Effects: []dedup.Effect{{Mark: sampleMark, Reply: []byte("+OK\r\n")}}}
	f.Add(uint8(2), ridden(riders))
	f.Add(uint8(3), riddenHint(riders))
	f.Add(uint8(4), claimOf(0))
	c := newCaller(f)
	f.Fuzz(func(t *testing.T, kind uint8, b []byte) {
		kinds := []uint8{KindRunMarked, KindClaim, KindReplicate, KindHint, KindReserve}
		if r := c.ask(t, kinds[int(kind)%len(kinds)], b); r.Status > StatusLate {
			t.Errorf("the status is %d", r.Status)
		}
	})
}

// TestNothingOvertakesALateCommand: when a write comes too late, and so goes to another node, what the client has sent
// behind it goes there, too. A read that ran here would not see the write.
func TestNothingOvertakesALateCommand(t *testing.T) {
	c := alone(t)
	command := func(key string, mode Mode) *Command {
		command := sampleCommand()
		command.Args[1], command.Slot, command.Mode, command.Quorum.W = []byte(key), object.SlotOf(key), mode, 1
		return command
	}
	before, late, read, other := command("k", Read), command("k", Write), command("k", Read), command("another", Read)
	late.Mark, late.Before = sampleMark, time.Now().Add(-time.Second)
	done := make(chan struct{})
	if !c.Execute([]*Command{before, late, read, other}, func() { close(done) }) {
		<-done
	}
	for i, want := range []error{nil, ErrLate, ErrLate, nil} {
		if got := []*Command{before, late, read, other}[i].Err; !errors.Is(got, want) {
			t.Errorf("command %d: %v, want %v", i, got, want)
		}
	}
}
