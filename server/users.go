package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/redis"
	"github.com/kindredkv/kindred/server/config"
)

// usersPatience is how long a node that belongs to a cluster waits at the start for another to tell it the users of today. After that it takes clients by
// those that it knew last: it may be the only node that is left.
const usersPatience = 2 * time.Second

// shareUsers has clients be the users of the cluster, and gives it those of the configuration.
func (n *Node) shareUsers(stop context.Context, c *config.Config) error {
	n.holdExpiry() // before the wait for other nodes
	users, err := configuredUsers(c)
	if err != nil {
		return err
	}
	n.ending = func() {}
	n.handler.Share(n.cluster.Register())
	patience := usersPatience
	if len(n.cluster.Status().Nodes) == 1 {
		patience = 0
	}
	ctx, cancel := context.WithTimeout(stop, patience)
	defer cancel()
	if n.cluster.AwaitRegister(ctx) {
		return n.handler.ConfiguredUsers(users)
	}
	ctx, n.ending = context.WithCancel(context.Background())
	n.running.Go(func() {
		if !n.cluster.AwaitRegister(ctx) {
			return
		}
		if err := n.handler.ConfiguredUsers(users); err != nil {
			n.log.Error("the cluster was not given the users of the configuration", "error", err)
		}
	})
	return nil
}

// configuredUsers are those of the `user` lines or of the aclfile.
func configuredUsers(c *config.Config) ([]*acl.User, error) {
	if c.ACLFile == "" {
		return c.Users, nil
	}
	text, err := config.UserFile(c.ACLFile).Read()
	if err != nil {
		return nil, errors.New(err.Error()) // it names the file
	}
	users, err := redis.Table().Permissions().ParseFile(c.ACLFile, text, c.ACLPubSubDefault == "allchannels")
	if err != nil {
		return nil, fmt.Errorf("the aclfile has faults: %w", err)
	}
	return users, nil
}
