//go:build linux

package main

import (
	"fmt"
	"strings"
	"syscall"
	"time"
)

// join starts an additional node and waits until it is a member. A node that left earlier returns empty and with a new
// id.
func (w *harness) join(f *fault) error {
	i := f.nodes[0]
	if w.nodes[i] != nil {
		return nil // it joined in an earlier round
	}
	var err error
	if w.spare == nil {
		w.spare, err = newNode(w, i)
	} else {
		err = w.spare.renew()
	}
	if err != nil {
		return err
	}
	w.addNode(i, w.spare)
	if err := w.spare.start(); err != nil {
		return err
	}
	return w.await("the new node is a member", w.spare.isMember)
}

// leave makes the additional node leave, joining it first if necessary.
func (w *harness) leave(f *fault) error {
	i := f.nodes[0]
	if err := w.join(f); err != nil {
		return err
	}
	n := w.nodes[i]
	n.mayEnd()
	known := true
	err := w.await("the node is told to leave", func() error {
		_, err := n.call("RING", "LEAVE", n.id)
		if err != nil && strings.Contains(err.Error(), "unknown subcommand") {
			known, err = false, nil
		}
		return err
	})
	if err != nil {
		return err
	}
	if !known {
		w.logf("the nodes do not know RING LEAVE: nobody leaves")
		return n.mayNotStop()
	}
	if err := w.await("the node has left", func() error { return w.nodes[0].hasForgotten(n.id) }); err != nil {
		return err
	}
	w.addNode(i, nil)
	return n.end(syscall.SIGTERM, time.Minute)
}

// remove kills the node and removes it from the ring.
func (n *node) remove() error {
	if err := n.kill(); err != nil {
		return err
	}
	return n.changeRing("it is removed", n.id, "REMOVE", n.id)
}

// rejoin joins the machine of a removed node as a new node.
func (n *node) rejoin() error {
	if err := n.renew(); err != nil {
		return err
	}
	if err := n.start(); err != nil {
		return err
	}
	return n.w.await(n.String()+" is a member", n.isMember)
}

// replace replaces a killed node with a new one on the same machine, with an empty disk.
func (n *node) replace() error {
	old := n.id
	if err := n.renew(); err != nil {
		return err
	}
	n.standby = true
	defer func() { n.standby = false }()
	if err := n.start(); err != nil {
		return err
	}
	if err := n.changeRing("it is replaced", old, "REPLACE", old, n.id); err != nil {
		return err
	}
	return n.w.await(n.String()+" is a member", n.isMember)
}

// changeRing sends a RING subcommand to another node, and waits until no other node lists the id gone.
func (n *node) changeRing(what, gone string, words ...any) error {
	begun := false
	return n.w.await(fmt.Sprintf("%s: %s", n, what), func() error {
		for _, other := range n.w.running() {
			if other == n {
				continue
			}
			if !begun {
				if _, err := other.call("RING", words...); err != nil {
					return fmt.Errorf("RING %v at %s: %w", words, other, err)
				}
				begun = true
			}
			if err := other.hasForgotten(gone); err != nil {
				return err
			}
		}
		return nil
	})
}
