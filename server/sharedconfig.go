package server

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/server/config"
)

// sharedDirectives are those that CONFIG SET changes for all nodes. Each is a setting of the cluster from then on, which goes before what nodes have in their files.
var sharedDirectives = []string{"notify-keyspace-events"}

const configPrefix = "config/"

// sharedConfig is the configuration as CONFIG has it.
type sharedConfig struct {
	*config.Live
	node *Node
}

// Set is CONFIG SET.
func (s sharedConfig) Set(pairs ...string) error {
	if err := s.Live.Set(pairs...); err != nil {
		return err
	}
	var changes []metadata.Change
	for i := 0; i < len(pairs); i += 2 {
		if name := strings.ToLower(pairs[i]); slices.Contains(sharedDirectives, name) {
			changes = append(changes, metadata.Change{Name: configPrefix + name, Value: []byte(s.Get(name)[1])})
		}
	}
	if len(changes) == 0 {
		return nil
	}
	if err := s.node.cluster.Register().Apply(changes...); err != nil {
		return fmt.Errorf("ERR CONFIG SET holds at this node, and other nodes were not told: %w", err)
	}
	return nil
}

// shareConfig has this node go by what was changed through any node.
func (n *Node) shareConfig() {
	n.cluster.Register().Subscribe(configPrefix, func(changes []metadata.Change) {
		for _, c := range changes {
			name, value := strings.TrimPrefix(c.Name, configPrefix), string(c.Value)
			if c.Deleted || !slices.Contains(sharedDirectives, name) || n.live.Get(name)[1] == value {
				continue // a later version may share more
			}
			if err := n.live.Set(name, value); err != nil {
				n.log.Error("a directive of the cluster was not taken", "directive", name, "value", value, "error", err)
				continue
			}
			n.log.Info("a directive is now as CONFIG SET has made it for the cluster", "directive", name, "value", value)
		}
	})
}
