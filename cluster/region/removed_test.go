package region_test

import (
	"testing"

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
