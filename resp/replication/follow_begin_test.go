package replication

import (
	"testing"

	"github.com/kindredkv/kindred/cluster/metadata"
)

// lone is the storage, the peers and the cluster of a single node that keeps nothing.
type lone struct {
	metadata.Peers
	Cluster
}

func (*lone) Load(func(string, []byte) error) error  { return nil }
func (*lone) Save(map[string][]byte, []string) error { return nil }
func (*lone) Connected() ([]string, bool)            { return nil, true }
func (*lone) ID() string                             { return "node" }

// A heartbeat that has passed its checks may be stored after the target was replaced, on this node or another.
func TestLateHeartbeatIsIgnored(t *testing.T) {
	node := &lone{}
	register, err := metadata.Open(metadata.Options{Storage: node, Peers: node, Stamp: func() uint64 { return 1 }})
	if err != nil {
		t.Fatal(err)
	}
	s := &Follower{o: FollowerOptions{Register: register, Cluster: node}}
	store := func(target *Target, p Progress) []Progress {
		err := register.Apply(metadata.Change{Name: targetName, Value: encodeTarget(target)},
			metadata.Change{Name: progressName + "all", Value: encode(&p)})
		if err != nil {
			t.Fatal(err)
		}
		_, all := s.State()
		return all
	}
	old, older := &Target{ID: "1"}, Progress{Address: "old:1", ReplID: "a"}
	beat := newFollower(s, old, older).progress()
	if all := store(old, older); len(all) != 1 {
		t.Errorf("the progress of an older node is read as %+v", all)
	}
	if all := store(old, beat); len(all) != 1 {
		t.Errorf("a heartbeat is read as %+v", all)
	}
	if all := store(&Target{ID: "2"}, beat); len(all) != 0 {
		t.Errorf("the new target resumes from %+v", all)
	}
}
