package server

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/resp/replication"
)

// metaTakingIn names the files of a Redis that a new node is taking in. It is empty when that is done.
const metaTakingIn = "taking-in"

// wasTakingIn reports whether the node was stopped while it took something in.
func (n *Node) wasTakingIn() bool {
	kept, err := n.store.LoadMeta(metaTakingIn)
	return err == nil && len(kept) > 0 // an error comes again
}

// takeIn brings what a Redis has left in the node's directory into its store. Clients are told that the node is loading. found is empty for a node that has begun before: it goes on with what
// it was at when it was stopped, from the beginning.
func (n *Node) takeIn(stop context.Context, found string) error {
	kept, err := n.store.LoadMeta(metaTakingIn)
	if err != nil {
		return err
	}
	if found == "" {
		if found = string(kept); found == "" {
			return nil
		}
		if len(n.cluster.Status().Nodes) > 1 { // whose clients may have written
			n.log.Error("taking in the data of a Redis was cut off, and others have joined since: bring it into the cluster by kindred import", "file", found)
			return n.store.SaveMeta(metaTakingIn, nil)
		}
		if err := n.cluster.Flush(stop, -1); err != nil {
			return err
		}
	}
	if err := n.store.SaveMeta(metaTakingIn, []byte(found)); err != nil {
		return err
	}
	if err := n.takeInFiles(stop, found); err != nil {
		return fmt.Errorf("take in the data of a Redis: %w. It is tried again at the next start. To begin without it, move %s and the other files in dir away", err, found)
	}
	if err := n.store.Sync(); err != nil {
		return err
	}
	return n.store.SaveMeta(metaTakingIn, nil)
}

// stopNow stops a node that was about to serve clients.
func (n *Node) stopNow() error {
	soon, cancel := context.WithTimeout(context.Background(), leastLimit)
	defer cancel()
	return n.Stop(soon)
}

// takeInEvery is the time between two lines of the log about it.
const takeInEvery = 10 * time.Second

func (n *Node) takeInFiles(stop context.Context, name string) error {
	set, err := replication.FindFiles(name)
	if err != nil {
		return err
	}
	n.log.Info("taking in the data of a Redis: clients are told LOADING until that is done", "file", name, "bytes", set.Bytes)
	from := set.Open()
	defer func() { _ = from.Close() }() // only read
	summary, err := from.Verify(stop.Err)
	if stop.Err() != nil {
		return errStopped
	}
	if err != nil {
		return err
	}
	if len(summary.SkippedKeys) > 0 {
		listed := summary.SkippedKeys[:min(len(summary.SkippedKeys), mostListedKeys)]
		return fmt.Errorf("%v%s", listed, importTheRest)
	}
	var refusal atomic.Pointer[string] // the first
	units, next := 0, time.Now().Add(takeInEvery)
	err = n.replay(stop, from, replication.Events{
		Refused: func(u *replication.Unit, fault string) {
			reason := replication.Reason(u, fault)
			refusal.CompareAndSwap(nil, &reason)
		},
		Waits: func(fault string) { n.log.Warn("taking in waits", "error", fault) },
		Read: func(*replication.Unit) {
			if units++; units%1024 == 0 && time.Now().After(next) {
				next = time.Now().Add(takeInEvery)
				n.log.Info("taking in the data of a Redis", "bytes", from.Offset(), "of", set.Bytes, "units", units)
			}
		},
	})
	if err != nil {
		return err
	}
	if reason := refusal.Load(); reason != nil {
		return errors.New(*reason + importTheRest)
	}
	if from.Cut > 0 {
		n.log.Warn("the last command was not written to its end, and is left out", "bytes", from.Cut)
	}
	n.log.Info("the data of a Redis is taken in", "file", name, "units", units)
	return nil
}

const (
	mostListedKeys = 20
	importTheRest  = " (kindred import brings the rest into a running node)"
)
