package admin

import (
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/connection"
)

// OwnSpecs are the commands that a server of Redis 7 does not have, but for those on keys.
func OwnSpecs() []command.Spec {
	return []command.Spec{
		connection.QuorumSpec(), ringSpec(), repairSpec(), hintsSpec(), hotkeysSpec(), followSpec(), backupSpec(),
		sentinelSpec(), command.CommandlogSpec(),
	}
}
