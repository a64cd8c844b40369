package config

import (
	"errors"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/redis"
)

// elsewhere lists commands of Redis and Valkey that Kindred may not have. Renaming an absent one is a no-op.
var elsewhere = []string{"trimslots"}

// rename applies rename-command. As in Redis, each rename sees the result of the earlier ones.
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
