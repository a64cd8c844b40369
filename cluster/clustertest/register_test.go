package clustertest

import (
	"bytes"
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster"
)

// has reports whether a node has a setting with the value or, if value is nil, lacks the setting.
func has(n *Node, name string, value []byte) bool {
	got, ok := n.Register().Get(name)
	return ok == (value != nil) && bytes.Equal(got, value)
}

// Settings are on all nodes when Set returns, survive power failures and lost disks, and stay deleted when a node that
// was down returns.
func TestSharedSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		config.Runner = func(*Node) cluster.Runner { return registers{} }
		c := New(t, config)
		defer c.Close()
		set := func(node int, name string, value []byte) {
			t.Helper()
			if err := c.Nodes[node].Register().Set(name, value); err != nil {
				t.Fatal(err)
			}
		}
		large := bytes.Repeat([]byte("0123456789abcdef"), 300_000)
		set(0, "function/large", large)
		set(1, "user/alice", []byte("1"))
		for i, n := range c.Nodes {
			if !has(n, "function/large", large) || !has(n, "user/alice", []byte("1")) {
				t.Errorf("node %d lacks a setting though it was acknowledged", i)
			}
		}

		c.Crash(2)
		if err := c.Nodes[0].Register().Delete("user/alice"); err != nil {
			t.Fatal(err)
		}
		set(0, "user/bob", []byte("2"))
		c.Start(2)
		if !has(c.Nodes[2], "function/large", large) {
			t.Error("a power cut took a setting that was acknowledged")
		}
		c.Add()
		for _, i := range []int{0, 1, 2, 3} {
			c.Await("equal", func() bool {
				n := c.Nodes[i]
				return has(n, "user/alice", nil) && has(n, "user/bob", []byte("2")) && has(n, "function/large", large)
			})
		}

		c.Crash(0)
		c.Crash(1)
		set(3, "user/bob", []byte("3")) // whichever nodes are up
		c.Start(0)
		c.Start(1)
		c.AwaitConnected()
		time.Sleep(time.Second) // the restarted node catches up
		for i, n := range c.Nodes {
			if !has(n, "user/bob", []byte("3")) || !has(n, "user/alice", nil) {
				t.Errorf("node %d has not learned what it missed", i)
			}
		}
	})
}

// Two new nodes that meet before either reaches a member must not take each other's empty settings for the cluster's.
func TestJoiningNodesAwaitTheSettingsOfAMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 1
		config.Runner = func(*Node) cluster.Runner { return registers{} }
		c := New(t, config)
		defer c.Close()
		password := []byte("secret")
		if err := c.Nodes[0].Register().Set("user/default", password); err != nil {
			t.Fatal(err)
		}
		await := func(i int) bool {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return c.Nodes[i].AwaitRegister(ctx)
		}
		c.Stop(0)
		c.Add()
		c.Add()
		if await(1) || await(2) {
			t.Error("a node claims to have the settings while the only member is down")
		}
		c.Start(0)
		for i, n := range c.Nodes {
			if !await(i) || !has(n, "user/default", password) {
				t.Errorf("node %d lacks the settings", i)
			}
		}
	})
}

// Nor must two members that have lost their stores together.
func TestEmptyMembersAwaitTheSettingsOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		c.repeat(0, 2000, "<set k# v;>")
		c.handoffRate.Store(0)
		for _, i := range []int{1, 2} {
			c.Stop(i)
			c.Wipe(i)
		}
		c.Start(1)
		c.Start(2)
		c.AwaitConnected()
		c.Stop(0)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if c.Nodes[1].AwaitRegister(ctx) {
			t.Error("a node counts on the settings of one that has lost them")
		}
	})
}
