package region

import (
	"fmt"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/metadata"
)

// A copy of a region's data directories has its id and the addresses of the others, which cannot tell it from the
// original. So it is the copy that stays away: see checkIdentity and checkRestored.

// restoredText takes the name of a region whose checkpoint has gone backwards.
const restoredText = "region %s was restored from an old copy: remove it, and add it again empty"

// memberError is the ErrClusterDown of a region that knows that it is not a valid member.
type memberError string

func (e memberError) Error() string { return string(e) }

// Unwrap returns ErrClusterDown: the command had no effect.
func (memberError) Unwrap() error { return coordinator.ErrClusterDown }

// CheckMember fails if this region knows that it has been removed, or was restored from an old copy. It then refuses
// the keys whose home it is: they may have another home, or have had later values.
func (s *Service) CheckMember() error {
	const refusal = ". It refuses the keys whose home it is. To use it as a separate cluster, "
	t := s.topology.Load()
	switch {
	case s.state(t) == StateRemoved:
		return memberError(removedError(t.self).Error() + refusal + "clear the directive region")
	case t.linked() && s.progress.restored(t.others):
		return memberError(fmt.Sprintf(restoredText, t.self.name) + refusal +
			"run kindred region remove --force there for each other region")
	}
	return nil
}

// checkIdentity fails unless this node has the names under which its cluster was linked.
func (s *Service) checkIdentity(t *topology) error {
	const detach = "to separate it, run kindred region remove %[1]s --force there, and clear the directive region"
	switch settings := s.o.Settings(); {
	case t.cluster != "" && t.cluster != settings.Cluster:
		return fmt.Errorf("region %[1]s was linked with cluster-name %[2]s, so %[3]s may be a copy: if it is the "+
			"original, run kindred region add there with the address of another region; "+detach,
			t.self.name, t.cluster, settings.Cluster)
	case settings.Name != t.self.name:
		return fmt.Errorf("a node of region %[1]s lacks the directive region %[1]s: set that; "+detach, t.self.name)
	}
	return nil
}

// checkSender returns why this node must not send a request to a region, or nil.
func (s *Service) checkSender(t *topology, to member, m method) error {
	switch {
	case to.id == "": // an operator has given its address
		return nil
	case t.self.removed != 0:
		return removedError(t.self)
	case m != methodFollow && s.progress.link(to.id).Restored:
		return fmt.Errorf(restoredText, t.self.name)
	}
	return s.checkIdentity(t)
}

// ownCluster returns the change that binds the links to this node's cluster-name.
func (s *Service) ownCluster() metadata.Change {
	return setting(clusterSetting, s.o.Settings().Cluster)
}
