package replication

import (
	"errors"
	"fmt"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/resp/command"
)

// streamPrefix begins the replication IDs of this cluster's streams. A Redis replica takes the ID of its master and
// passes it on to its own replicas, until it is promoted. The name tells a cluster from a clone, which has the same id.
func streamPrefix(h *command.Handler) string {
	return fmt.Sprintf("%016x", xxh3.HashString(fmt.Sprint(h.Config.Get("cluster-name"), h.Cluster.Status().ClusterID)))
}

// newStreamID returns the replication ID for a new stream of this cluster.
func newStreamID(h *command.Handler) string {
	prefix := streamPrefix(h)
	return prefix + newID()[len(prefix):]
}

var errLoop = errors.New("the Redis replicates from this cluster, so following it would apply changes over and over: " +
	"stop following with kindred follow --stop --force, or run REPLICAOF NO ONE on the Redis")

// checkLoop returns errLoop if a source's replication ID is that of a stream of this cluster.
func (s *Follower) checkLoop(replID string) error {
	if strings.HasPrefix(replID, streamPrefix(s.o.Handler.Handler)) {
		return errLoop
	}
	return nil
}
