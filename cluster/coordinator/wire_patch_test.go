package coordinator

import (
	"bytes"
	"testing"

	"github.com/kindredkv/kindred/engine"
)

type v4Peers struct{ noPeers }

func (v4Peers) SpeaksOnlyBelow(string, uint8) bool { return true }

// A peer that disconnects while a batch runs must not cost each command a copy of its whole string.
func TestOnlyOldPeersGetWholeStringsForPatches(t *testing.T) {
	c, change := standalone(t), &engine.Change{Delta: []byte("patch"), Patched: true}
	for peers, want := range map[Peers]bool{noPeers{}: true, v4Peers{}: false} {
		var m message
		c.Peers = peers
		c.addChange(&m, change, effect{}, otherNode)
		if got := bytes.HasSuffix(m.b, change.Delta); got != want {
			t.Errorf("%T gets the patch: %t", peers, got)
		}
	}
}
