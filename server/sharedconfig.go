package server

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/server/config"
)

// sharedDirectives are the directives that CONFIG SET changes cluster-wide. The cluster's value then overrides the
// nodes' configuration files.
var sharedDirectives = []string{"notify-keyspace-events"}

const configPrefix = "config/"

// sharedConfig is the configuration behind the CONFIG command.
type sharedConfig struct {
	*config.Live
	node *Node
}

// IsPublic implements command.Config.
func (sharedConfig) IsPublic(name string) bool {
	d, known := config.Lookup(name)
	return known && !d.Secret
}

// Set implements CONFIG SET. It changes nothing if this node could not share a cluster-wide directive.
func (s sharedConfig) Set(pairs ...string) error {
	for i := 0; i < len(pairs); i += 2 {
		name, refusal := strings.ToLower(pairs[i]), s.node.cluster.Register().Refusal()
		if name == "requirepass" && refusal == nil {
			refusal = s.node.handler.CheckUsers()
		}
		if refusal != nil && (name == "requirepass" || slices.Contains(sharedDirectives, name)) {
			return errors.New(command.ErrorText(refusal))
		}
	}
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
		return fmt.Errorf("ERR CONFIG SET was applied on this node but not propagated to the others: %w", err)
	}
	return nil
}

// shareConfig subscribes to cluster-wide directives set through any node.
func (n *Node) shareConfig() {
	n.cluster.Register().Subscribe(configPrefix, func(changes []metadata.Change) {
		for _, c := range changes {
			name, value := strings.TrimPrefix(c.Name, configPrefix), string(c.Value)
			if c.Deleted || !slices.Contains(sharedDirectives, name) || n.live.Get(name)[1] == value {
				continue // a later version may share more
			}
			if err := n.live.Set(name, value); err != nil {
				n.log.Error("cannot apply a cluster-wide directive", "directive", name, "value", value, "error", err)
				continue
			}
			n.log.Info("applied a cluster-wide CONFIG SET", "directive", name, "value", value)
		}
	})
}
