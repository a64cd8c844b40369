package region_test

import (
	"testing"
	"time"

	"github.com/kindredkv/kindred/resp/acl"
)

func TestANodeThatHasLeftRefusesSharedSettings(t *testing.T) {
	simulate(t, func(w *world) {
		a, _ := w.linked(4), w.linked(1)
		a.expect("ACL SETUSER alice on", "OK")
		if got := a.at(1, "RING STAGE LEAVE "+string(a.Nodes[0].ID)+"; RING COMMIT"); matches(got, "-*") {
			t.Fatal(got)
		}
		const removed = "-CLUSTERDOWN this node is no member any more*"
		a.await("GET k", removed)
		for _, command := range []string{
			"ACL SETUSER bob on", "ACL DELUSER alice", "FUNCTION FLUSH", "SCRIPT LOAD return", "SCRIPT FLUSH",
			"REGION PLACE k LOCAL", "REGION PLACE k LOCAL FORCE", "REGION REMOVE b", "REGION REMOVE b FORCE",
			"REGION RESYNC",
		} {
			if got := a.do(command); !matches(got, removed) {
				t.Errorf("%s: %s", command, got)
			}
		}
		h := a.handler(a.Nodes[0])
		configured, _ := h.Accounts.Commands.NewUser("carol", false)
		if err := h.ConfiguredUsers([]*acl.User{configured}); err != nil {
			t.Errorf("a configured user keeps the node from starting: %v", err)
		}
		a.expect("ACL USERS", "[alice default]")
	})
}

// Only c has a write of d. It passes that to b, after a has scanned b, and is lost before a has scanned it.
func TestWritesOfALostRegionOutlastASecondLoss(t *testing.T) {
	simulate(t, func(w *world) {
		a, b, c, d := w.linked(1), w.linked(1), w.linked(1), w.linked(1)
		w.cut(d, a)
		w.cut(d, b)
		d.expect("SET k v", "OK")
		c.await("GET k", "v")
		d.kill(100, 0)
		time.Sleep(30 * time.Second) // fake time, in which the watermarks of c pass the write
		w.cut(c, a)
		w.cut(c, b)
		a.expect("REGION REMOVE d FORCE", "OK")
		time.Sleep(5 * time.Second) // fake time
		w.settle(a, b)
		w.net.HealAll()
		w.cut(c, a)
		b.await("GET k", "v")
		c.kill(100, 0)
		a.expect("REGION REMOVE c FORCE", "OK")
		a.await("GET k", "v")
	})
}
