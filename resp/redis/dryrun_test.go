package redis

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/internal/testkit"
)

func (t fakeTask) DryRuns(to *engine.DryRuns) { t.c.AddDryRuns(to, t.h) }

// onDevice returns a node whose collections are all trees. With device, its batches have dry runs.
func onDevice(t *testing.T, device bool) *node {
	o := engine.DefaultOptions()
	o.Dir, o.FS, o.InlineBytes, o.AssumeDevice = "/store", disktest.New(), -1, device
	n := newKeyspaceOver(t, o)
	n.cluster.tasksOnly = true
	return n
}

func TestCommandsWithDryRunsBehaveLikeRedis(t *testing.T) {
	testkit.NeedRedis(t)
	for _, f := range commandFamilies() {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			d := &differential{
				t: t, redis: startRedis(t), node: onDevice(t, true), batch: 50,
				generator: newGenerator(testkit.Seed, &f), name: fmt.Sprint("seed ", testkit.Seed),
			}
			d.session = d.node.session()
			for range testkit.Rounds(40, 800) {
				d.compare(d.draw())
			}
		})
	}
}

func TestDryRunsAreNotCounted(t *testing.T) {
	run := func(device bool) string {
		n := onDevice(t, device)
		n.run(n.session(), "hset {a}h f 1", "rpush {a}l x y")
		replies := n.run(n.session(), "hincrby {a}h f 1", "hget {a}h f", "lpop {a}l", "getdel {a}none", "incr {a}l")
		return fmt.Sprint(replies, n.Stats.Hits.Load(), n.Stats.Misses.Load(), n.Stats.Processed.Load(),
			n.Stats.ErrorReplies(), n.cluster.store.Stats().Changes)
	}
	if got, want := run(true), run(false); got != want {
		t.Errorf("with dry runs %q, without %q", got, want)
	}
}
