package coordinator

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// agreeingPeers confirm all digests, after something else has happened.
type agreeingPeers struct {
	latePeers
	meanwhile func()
}

func (p agreeingPeers) CallParts(
	_ string, _ uint8, _ uint64, parts [][]byte, _ time.Duration, done func(transport.Reply),
) {
	var reply []byte
	for r := wire.NewReader(slices.Concat(parts...)); r.Len() > 0; r.Uint64() {
		r.Key()
		reply = append(reply, digestSame)
	}
	go func() {
		p.meanwhile()
		done(transport.Reply{Status: StatusOK, Payload: reply})
	}()
}

// fakeOrderer answers each command with err, or with "ordered".
type fakeOrderer struct {
	store *engine.Store
	off   bool
	err   error
}

func (o fakeOrderer) ForeignChanges(slot object.Slot) uint32 { return o.store.ForeignMerges(slot) }
func (o fakeOrderer) OrdersReads(ring.Quorum) bool           { return !o.off }

func (o fakeOrderer) Read(commands []*Command, done func()) {
	for _, c := range commands {
		if c.Err = o.err; c.Err == nil {
			c.Reply = []byte("ordered")
		}
	}
	go done()
}

// localRunner answers each command with "local".
type localRunner struct{}

func (localRunner) Run(_ *engine.Access, c *Command) { c.Reply = append(c.Reply, "local"...) }

// Repair may bring one key of a transaction after the other replica has answered for all.
func TestReadOfSeveralKeysIsOrderedAfterARepair(t *testing.T) {
	const mget = "mget {k}1 {k}2"
	for name, test := range map[string]struct {
		pipeline, want string
		mergedTag      string // "k" unless it is set
		asLeader       bool
		orderer        fakeOrderer
	}{
		"a repair":             {pipeline: mget, want: "ordered"},
		"in another slot":      {pipeline: mget, mergedTag: "j", want: "local"},
		"the leader's write":   {pipeline: mget, asLeader: true, want: "local"},
		"one key":              {pipeline: "get {k}1", want: "local"},
		"later reads":          {pipeline: "get {k}1;" + mget + ";get j;get {k}2", want: "local ordered local ordered"},
		"an earlier write":     {pipeline: "set {k}1;" + mget, want: "local ordered"},
		"another slot's write": {pipeline: mget + ";set j", want: "ordered local"},
		"a later write":        {pipeline: mget + ";set {k}1", want: "local local"},
		"ordering is off":      {pipeline: mget, orderer: fakeOrderer{off: true}, want: "local"},
		"a sloppy quorum":      {pipeline: mget, orderer: fakeOrderer{err: ErrUnordered}, want: "local"},
		"no quorum":            {pipeline: mget, orderer: fakeOrderer{err: ErrNoQuorum}, want: ErrNoQuorum.Error()},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := standalone(t)
			nodes := []ring.Node{{ID: c.Self, State: ring.Member}, {ID: otherNode, State: ring.Member}}
			table := ring.Build(nodes, 16, 2)
			test.orderer.store = c.Store
			c.Ring, c.Runner, c.Orderer = func() *ring.Table { return table }, localRunner{}, test.orderer
			_, theirs, _ := sampleChange()
			rounds := 0
			c.Peers = agreeingPeers{meanwhile: func() {
				rounds++
				key := object.Key{Name: fmt.Sprintf("{%s}%d", cmp.Or(test.mergedTag, "k"), rounds)}
				run(t, c.Store, key, func(access *engine.Access) {
					if test.asLeader {
						access.MergeAsLeader()
					}
					access.Merge(key, theirs)
				})
			}}
			if got := executePipeline(c, test.pipeline); got != test.want || rounds != 1 {
				t.Errorf("%s: %q in %d rounds, want %q in one", name, got, rounds, test.want)
			}
		})
	}
}

// executePipeline returns the replies or errors of commands whose arguments are all keys. Only "set" may write.
func executePipeline(c *Coordinator, pipeline string) string {
	var commands []*Command
	for line := range strings.SplitSeq(pipeline, ";") {
		args, mode := bytes.Fields([]byte(line)), Read|Atomic
		if string(args[0]) == "set" {
			mode = Write
		}
		commands = append(commands, &Command{
			Args: args, FirstKey: 1, LastKey: len(args) - 1, KeyStep: 1, Slot: object.SlotOf(args[1]), Mode: mode,
		})
	}
	done := make(chan struct{})
	if !c.Execute(commands, func() { close(done) }) {
		<-done
	}
	var outcomes []string
	for _, command := range commands {
		if outcomes = append(outcomes, string(command.Reply)); command.Err != nil {
			outcomes[len(outcomes)-1] += command.Err.Error()
		}
	}
	return strings.Join(outcomes, " ")
}
