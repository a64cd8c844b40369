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

// usersTimeout is how long a node waits at startup to get the current ACL users from a peer. It then serves
// clients with the users it last knew, since it may be the only node left.
const usersTimeout = 2 * time.Second

// shareUsers makes the node use the cluster's ACL users, and adds the configured users to them.
func (n *Node) shareUsers(stop context.Context, c *config.Config) error {
	n.holdExpiry() // before the wait for other nodes
	users, err := configuredUsers(c)
	if err != nil {
		return err
	}
	n.cancelUsersWait = func() {}
	n.handler.Accounts.Blank = !n.cluster.HasMemberStore()
	n.handler.PresumeUsers(users)
	n.handler.Share(n.cluster.Register())
	ctx, cancel := context.WithTimeout(stop, usersTimeout)
	defer cancel()
	if !n.cluster.AwaitSeeds(ctx) {
		cancel()
	}
	if n.cluster.AwaitRegister(ctx) {
		return n.handler.ConfiguredUsers(users, c.IgnoredUsers...)
	}
	ctx, n.cancelUsersWait = context.WithCancel(context.Background())
	n.running.Go(func() {
		if !n.cluster.AwaitRegister(ctx) {
			return
		}
		if err := n.handler.ConfiguredUsers(users, c.IgnoredUsers...); err != nil {
			n.log.Error("cannot add the configured users to the cluster", "error", err)
		}
	})
	return nil
}

// configuredUsers returns the users of the `user` lines or of the aclfile.
func configuredUsers(c *config.Config) ([]*acl.User, error) {
	if c.ACLFile == "" {
		return c.Users, nil
	}
	text, err := config.UserFile(c.ACLFile).Read()
	if err != nil {
		return nil, errors.New(err.Error()) // the text names the file
	}
	users, err := redis.Table().Permissions().ParseFile(c.ACLFile, text, c.ACLPubSubDefault == "allchannels")
	if err != nil {
		return nil, fmt.Errorf("the aclfile has errors: %w", err)
	}
	return users, nil
}
