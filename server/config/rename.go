package config

import (
	"errors"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/redis"
)

// elsewhere are commands of Redis and Valkey that nodes need not have. To rename an absent command changes nothing.
var elsewhere = []string{"trimslots"}

// rename takes rename-command. Renames hold one upon the other, as in Redis.
func (l *loader) rename(s statement) {
	if len(s.words) != 2 {
		l.fault(s, errWordCount)
		return
	}
	if l.commands == nil {
		l.commands = redis.Table()
	}
	r := command.Rename{From: s.words[0], To: s.words[1]}
	next, err := l.commands.Renamed(r)
	switch {
	case err == nil:
		l.commands = next
		l.config.Renames = append(l.config.Renames, r)
	case errors.Is(err, command.ErrNoCommand) && slices.Contains(elsewhere, strings.ToLower(r.From)):
	default:
		l.fault(s, err)
	}
}
