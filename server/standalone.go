package server

import (
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/server/config"
)

// A node started without join founds a cluster, and separately founded clusters never merge. If it is restarted with
// join before any other node has joined it, its store decides what happens:
//
//	- Without keys, the store is moved aside and the node joins as on a first start.
//	- With keys, either the seeds are meant to join this node or the reverse. If they turn out to belong to
//	  another cluster, the node stops and the operator decides what to do with the keys.

// openJoining returns the store to run with: the given one, or a new one if an empty standalone node is to join others.
func (n *Node) openJoining(c *config.Config, store *engine.Store) (*engine.Store, error) {
	records, err := storedRecords(store)
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	if len(n.seeds) == 0 || len(records) != 1 || records[0].State != ring.Member || liveKeys(store) > 0 {
		return store, nil
	}
	if err := store.Close(); err != nil {
		return nil, err
	}
	movedTo, err := disk.Quarantine(n.seams.FS, c.Dir, n.seams.Now())
	if err != nil {
		return nil, fmt.Errorf("set an empty store aside: %w", err)
	}
	n.log.Warn("this node was an empty standalone cluster: moving its store aside to join the seeds. Users, passwords "+
		"and functions that commands have set stay there", "aside", movedTo)
	return n.openStore(c)
}

// liveKeys counts the keys that are not tombstones.
func liveKeys(store *engine.Store) int64 {
	all := store.NonEmptySlots()
	return store.Keys(all) - store.Tombstones(all)
}

// explainJoin turns ErrOtherCluster into advice for the operator.
func (n *Node) explainJoin(c *config.Config, err error) error {
	if !errors.Is(err, membership.ErrOtherCluster) {
		return err
	}
	return fmt.Errorf("this node was started without join before: it is a cluster of its own, with %[2]d keys in "+
		"%[1]q. The nodes in join belong to another cluster, and clusters do not merge. Start without join to keep "+
		"this cluster, or move the directory away to join without these keys", c.Dir, liveKeys(n.store))
}

// leave asks the run loop to stop this node with an error, or to restart it if why is nil. It does not block.
func (n *Node) leave(why error) {
	select {
	case n.exit <- why:
	default: // already requested
	}
}
