package coordinator

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

var sampleID = dedup.RequestID{Origin: 7, Number: 300}

// changeWithID is a replicate request with the change of an attempt at a command.
func changeWithID(attempt uint8) []byte {
	key, o, _ := sampleChange()
	reqID := sampleID
	reqID.Attempt = attempt
	var m message
	m.change(key, effect{reqID: reqID, reply: []byte(":1\r\n")}, formObject, object.Append(nil, o))
	return bytes.Join(m.parts(nil), nil)
}

// hintWithID is a request to keep that change.
func hintWithID(attempt uint8) []byte {
	key, o, _ := sampleChange()
	reqID := sampleID
	reqID.Attempt = attempt
	return joined(func(m *message) {
		m.hint(key, []ring.NodeID{ownerA}, object.Append(nil, o), effect{reqID: reqID, reply: []byte(":1\r\n")})
	})
}

// piggybacked is a replicate request of a command without a request id, whose object piggybacks attempt 0.
func piggybacked(piggyback dedup.Piggyback) []byte {
	key, o, _ := sampleChange()
	return joined(func(m *message) { m.change(key, effect{piggyback: &piggyback}, formObject, object.Append(nil, o)) })
}

// piggybackedHint is a request to keep that object.
func piggybackedHint(piggyback dedup.Piggyback) []byte {
	key, o, _ := sampleChange()
	return joined(func(m *message) {
		m.hint(key, []ring.NodeID{ownerA}, object.Append(nil, o), effect{piggyback: &piggyback})
	})
}

func prepareOf(attempt uint8) []byte {
	key, _, _ := sampleChange()
	reqID := sampleID
	reqID.Attempt = attempt
	return appendRequestID(wire.AppendKey(nil, key), reqID)
}

// TestAReplicaTakesOneAttempt checks that a replica's responses to two attempts depend on which arrives first.
func TestAReplicaTakesOneAttempt(t *testing.T) {
	held := wire.AppendBytes([]byte{byte(dedup.Held)}, []byte(":1\r\n"))
	carried, notified := dedup.Piggyback{Effects: []dedup.Effect{{ID: sampleID, Reply: []byte(":1\r\n")}}},
		dedup.Piggyback{After: sampleID}
	free := []byte{byte(dedup.Free)}
	type txn struct {
		kind uint8
		b    []byte
		want []byte
	}
	for name, steps := range map[string][]txn{
		"the change arrives first": {
			{KindReplicate, changeWithID(0), []byte{replicaHas}}, {KindPrepare, prepareOf(1), held},
			{KindReplicate, changeWithID(1), []byte{replicaSuperseded}},
		},
		"the claim arrives first": {
			{KindPrepare, prepareOf(1), []byte{byte(dedup.Free)}},
			{KindReplicate, changeWithID(0), []byte{replicaSuperseded}},
			{KindReplicate, changeWithID(1), []byte{replicaHas}},
		},
		"the change is to be kept for another": {
			{KindHint, hintWithID(0), []byte{replicaHas}}, {KindPrepare, prepareOf(1), held},
			{KindHint, hintWithID(1), []byte{replicaSuperseded}},
		},
		"its id is piggybacked": {{KindReplicate, piggybacked(carried), []byte{replicaHas}},
			{KindPrepare, prepareOf(1), held}},
		"its id comes with a hint": {{KindHint, piggybackedHint(carried), []byte{replicaHas}},
			{KindPrepare, prepareOf(1), held}},
		"piggybacked after prepare": {{KindPrepare, prepareOf(1), free}, {KindReplicate, piggybacked(carried),
			[]byte{replicaRefuse}}, {KindHint, piggybackedHint(carried), []byte{replicaRefuse}}},
		"the message with its mark is lost": {
			{KindReplicate, piggybacked(notified), []byte{replicaGap}},
			{KindHint, piggybackedHint(notified), []byte{replicaGap}},
			{KindReplicate, changeWithID(0), []byte{replicaHas}},
			{KindReplicate, piggybacked(notified), []byte{replicaHas}},
		},
		"the command is reserved": {
			{KindReserve, prepareOf(0), free}, {KindPrepare, prepareOf(1), []byte{byte(dedup.InDoubt)}},
			{KindReplicate, changeWithID(1), []byte{replicaSuperseded}},
			{KindReplicate, changeWithID(0), []byte{replicaHas}},
		},
		"it is reserved after the prepare": {{KindPrepare, prepareOf(1), free},
			{KindReserve, prepareOf(0), []byte{byte(dedup.Later)}}},
		"it is reserved behind an earlier attempt": {{KindReplicate, changeWithID(0), []byte{replicaHas}},
			{KindReserve, prepareOf(1), []byte{byte(dedup.Later)}}},
		"it comes after the prepare": {
			{KindPrepare, prepareOf(1), []byte{byte(dedup.Free)}}, {KindHint, hintWithID(0), []byte{replicaSuperseded}},
			{KindHint, hintWithID(1), []byte{replicaHas}},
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

// TestARetryIsNotRunAgain checks that a coordinator holding the effect of an earlier attempt returns the recorded reply
// and changes nothing.
func TestARetryIsNotRunAgain(t *testing.T) {
	c := newCaller(t)
	run := func(attempt uint8) string {
		command := sampleCommand()
		command.RequestID = sampleID
		command.RequestID.Attempt = attempt
		kind, payload := new(RunRequest).Encode([]*Command{command}, ring.Quorum{}, 0, transport.Version20)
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

// TestAnEffectThatWasFoundOnce has a store report the effect of an earlier attempt and then stop responding. The
// command must not run, because the local store may have part of the effect. Once it has all, it reports that.
func TestAnEffectThatWasFoundOnce(t *testing.T) {
	c := standalone(t)
	settle := func(found bool) *Command {
		command := sampleCommand()
		command.Quorum.W = 1
		command.RequestID = sampleID.Next()
		command.tookEffect = found
		done := make(chan struct{})
		c.prepareUntil([]*Command{command}, func() { close(done) }, time.Now())
		<-done
		return command
	}
	if command := settle(true); !errors.Is(command.Err, ErrNoQuorum) || len(command.Reply) > 0 {
		t.Errorf("it is answered %q, %v", command.Reply, command.Err)
	}
	item := &prepareItem{command: sampleCommand(), c: c, reply: []byte(":1\r\n")}
	item.command.RequestID = sampleID.Next()
	c.Store.Run(&engine.Task{Slot: item.command.Slot, Func: adopted{item}})
	if command := settle(false); command.Err != nil || string(command.Reply) != ":1\r\n" {
		t.Errorf("with the effect here it is answered %q, %v", command.Reply, command.Err)
	}
}

// TestKeysInDoubt checks that an overdue command's keys are blocked until it is resolved or the wait times out.
func TestKeysInDoubt(t *testing.T) {
	u := inDoubtSet{begun: time.Now()}
	command := sampleCommand()
	command.RequestID, command.Before = sampleID, time.Now().Add(time.Hour)
	ops := []op{{command: command, reqID: command.RequestID}}
	key := command.Key(command.FirstKey)
	d := trackInDoubt(&u, ops)
	if u.blocked(key) {
		t.Error("a command in time makes its key doubtful")
	}
	u.expire(d)
	if !u.blocked(key) || u.blocked(object.Key{Name: "another"}) {
		t.Errorf("doubts: its key %t, another %t", u.blocked(key), u.blocked(object.Key{Name: "another"}))
	}
	settled, late := make(chan bool, 1), make(chan bool, 1)
	if !u.wait([]*Command{command}, time.Hour, func(over bool) { settled <- over }) {
		t.Fatal("a command on the key does not wait")
	}
	if !u.wait([]*Command{command}, time.Millisecond, func(over bool) { late <- over }) {
		t.Fatal("another does not")
	}
	if <-late {
		t.Error("a command that has waited for as long as it may is notified that the doubt is over")
	}
	u.end(d)
	if !<-settled {
		t.Error("a command is not notified that the doubt is over")
	}
	if u.overdue() || trackInDoubt(&u, []op{{command: sampleCommand()}}) != nil {
		t.Error("there is still a doubt")
	}
}

// TestRollBack checks that a rollback discards the store's own changes, but never another store's.
func TestRollBack(t *testing.T) {
	c := newCaller(t)
	key, theirs, _ := sampleChange()
	c.ask(t, KindRun, appendRun([]*Command{sampleCommand()}))
	own := sampleCommand().Key(sampleCommand().FirstKey)
	rollBack := func(key object.Key, o *object.Object) bool {
		r := &rollbackTask{key: key, reqID: sampleID, theirs: others{joined: o, all: true}, rep: &c.coordinator.replica}
		r.Slot, r.Func = key.Slot(), r
		done := make(chan struct{})
		if !c.coordinator.Store.Do([]*engine.Task{&r.Task}, func() { close(done) }) {
			<-done
		}
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		return r.taken
	}
	if !rollBack(own, nil) {
		t.Error("a change of its own is kept")
	}
	if got, err := c.coordinator.Store.Get(own); got != nil || err != nil {
		t.Errorf("the store holds %+v, %v", got, err)
	}
	c.ask(t, KindReplicate, appendReplicateItem(nil, key, object.Append(nil, theirs), nil))
	if rollBack(key, nil) {
		t.Error("a change of another store is given up")
	}
	if got, err := c.coordinator.Store.Get(key); got == nil || err != nil {
		t.Errorf("the store holds %+v, %v", got, err)
	}
}

// FuzzServeRequestIDs sends arbitrary bytes as requests about commands with request ids.
func FuzzServeRequestIDs(f *testing.F) {
	command := sampleCommand()
	command.RequestID = sampleID
	commands := []*Command{command, sampleCommand()}
	_, run := new(RunRequest).Encode(commands, ring.Quorum{}, time.Hour, transport.Version20)
	f.Add(uint8(0), bytes.Join(run, nil))
	f.Add(uint8(1), prepareOf(1))
	f.Add(uint8(2), changeWithID(0))
	f.Add(uint8(3), hintWithID(0))
	f.Add(uint8(1), binary.AppendUvarint(nil, 1<<40))
	piggyback := dedup.Piggyback{After: sampleID, Effects: []dedup.Effect{{ID: sampleID, Reply: []byte("+OK\r\n")}}}
	f.Add(uint8(2), piggybacked(piggyback))
	f.Add(uint8(3), piggybackedHint(piggyback))
	f.Add(uint8(4), prepareOf(0))
	f.Add(uint8(5), appendKeys(appendPeriod(nil, period{1, 2}), []object.Key{{Name: "k"}}))
	c := newCaller(f)
	f.Fuzz(func(t *testing.T, kind uint8, b []byte) {
		kinds := []uint8{KindRunWithIDs, KindPrepare, KindReplicate, KindHint, KindReserve, KindSupersededIn}
		if r := c.ask(t, kinds[int(kind)%len(kinds)], b); r.Status > StatusLate {
			t.Errorf("the status is %d", r.Status)
		}
	})
}

// TestNothingOvertakesALateCommand checks that when a late write goes to another node, the client's later commands
// follow it. A read that ran here would not see the write.
func TestNothingOvertakesALateCommand(t *testing.T) {
	c := standalone(t)
	command := func(key string, mode Mode) *Command {
		command := sampleCommand()
		command.Args[1], command.Slot, command.Mode, command.Quorum.W = []byte(key), object.SlotOf(key), mode, 1
		return command
	}
	before, late, read, other := command("k", Read), command("k", Write), command("k", Read), command("another", Read)
	late.RequestID, late.Before = sampleID, time.Now().Add(-time.Second)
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

// A command with three changes builds on an attempt that the replica has promised to reject.
func TestOnlyABlindWriteIsRetriedAfterACascadingAbort(t *testing.T) {
	key, changed, _ := sampleChange()
	by := effect{
		reqID: dedup.RequestID{Origin: 8, Number: 1}, reply: []byte("+OK\r\n"),
		piggyback: &dedup.Piggyback{Effects: []dedup.Effect{{ID: sampleID, Reply: []byte(":1\r\n")}}},
	}
	for _, blind := range []bool{false, true} {
		c := newCaller(t)
		c.ask(t, KindPrepare, prepareOf(1))
		statuses := wire.NewReader(c.ask(t, KindReplicate, joined(func(m *message) {
			for range 3 {
				m.change(key, by, formObject, object.Append(nil, changed))
			}
		})).Payload)
		o := &op{b: &batch{c: c.coordinator}}
		o.dedup.blind = blind
		status := byte(replicaHas)
		for i := range 3 {
			if status = o.nextStatus(&statuses, status); status != replicaAborted {
				t.Errorf("change %d has status %d", i, status)
			}
		}
		if o.dedup.superseded != blind {
			t.Errorf("blind: %v, retried: %v", blind, o.dedup.superseded)
		}
	}
}
