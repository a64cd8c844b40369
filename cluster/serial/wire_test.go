package serial

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

var (
	sampleChanges = []engine.Proposal{{Key: object.Key{DB: 1, Name: "k"}, Encoding: []byte("e"), IsDelta: true}}
	sampleEntry   = &entry{
		ballot: ballot{3, 4}, seq: 5, previous: sampleChanges, changes: sampleChanges,
		intent:    &intent{requestID{6, 7}, 8, sampleChanges},
		decisions: []decision{{requestID{9, 10}, []object.Slot{11}}},
		sessions:  []session{{id: requestID{12, 13}, reply: []byte("r")}},
	}
	sampleRow = row{300, register{ballot{1, 2}, sampleEntry}}
)

// TestStoredRegister pins the encoding on disk.
func TestStoredRegister(t *testing.T) {
	const change = "01" + "01016b" + "01" + "0165"
	const stored = "ac02" + "010000000000000002" + "030000000000000004" + "05" + change + change +
		"01" + "00000000000000060000000000000007" + "08" + change +
		"01" + "0000000000000009000000000000000a" + "010b" +
		"01" + "000000000000000c000000000000000d" + "0172"
	b, _ := hex.DecodeString(stored)
	read, err := decode(b, readRow)
	if err != nil || !bytes.Equal(appendRow(nil, read), b) || !bytes.Equal(appendRow(nil, sampleRow), b) {
		t.Errorf("%v; the encoding is %x", err, appendRow(nil, sampleRow))
	}
}

// FuzzDecode checks that whatever a decoder accepts survives another round trip.
func FuzzDecode(f *testing.F) {
	context := causal.Context{}.With(causal.Dot{Actor: causal.Actor{Node: 1, Birth: 2}, Time: 3})
	f.Add(appendRow(nil, sampleRow))
	f.Add(appendRequest(nil, &request{commands: []*coordinator.Command{setA.command()}, changes: sampleChanges}))
	f.Add(appendVoteRequest(nil, &voteRequest{phase: phaseAccept, entry: sampleEntry, keys: keys[:]}))
	f.Add(appendVote(nil, vote{accepted: sampleEntry, contexts: []causal.Context{context}}))
	f.Add(appendGrant(nil, grant{versions: []version{{context, []byte("o")}}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		roundTrip(t, b, readRow, appendRow)
		roundTrip(t, b, readRequest, appendRequest)
		roundTrip(t, b, readVoteRequest, appendVoteRequest)
		roundTrip(t, b, readVote, appendVote)
		roundTrip(t, b, readGrant, appendGrant)
	})
}

func roundTrip[T any](t *testing.T, b []byte, read func(*wire.Reader) T, write func([]byte, T) []byte) {
	v, err := decode(b, read)
	if err != nil {
		return
	}
	again, err := decode(write(nil, v), read)
	if err != nil || !bytes.Equal(write(nil, again), write(nil, v)) {
		t.Errorf("%T: %x changes in a round trip: %v", v, b, err)
	}
}
