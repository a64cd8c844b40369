package clustertest

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/object"
)

// A node that has missed a key's change of type does not make a scan return it for the earlier one.
func TestScanByTypeSeesWhatANodeMissed(t *testing.T) {
	for kind, want := range map[object.Kind]int{object.Hash: 0, object.String: 20, object.None: 20} {
		synctest.Test(t, func(t *testing.T) {
			config := DefaultConfig()
			config.Nodes = 3
			c := newClients(t, config)
			defer c.Close()
			const names = "abcdefghijklmnopqrst"
			for name := range slices.Chunk([]byte(names), 1) {
				c.do(2, []string{"HSET", string(name), "f", "v"})
			}
			c.Stop(2)
			for name := range slices.Chunk([]byte(names), 1) {
				c.Await("a write", func() bool { return c.do(0, []string{"SET", string(name), "v"})[0] == "OK" })
			}
			c.Start(2)
			c.AwaitConnected()
			r, err := c.Nodes[2].Scan(t.Context(), keyspace.ScanRequest{Count: 1000, Kind: kind})
			if err != nil || len(r.Keys) != want {
				t.Errorf("type %v: %q, %v", kind, r.Keys, err)
			}
		})
	}
}
