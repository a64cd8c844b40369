package replication

import (
	"slices"
	"strings"

	"github.com/kindredkv/kindred/resp/command"
)

// Rewrite returns a command in the form that a client may send. Redis takes some forms only from its master and from
// its append-only file.
func Rewrite(args [][]byte) [][]byte {
	switch name := args[0]; {
	case command.EqualFold(name, "restore-asking"): // what MIGRATE sends within a Redis Cluster
		args[0] = []byte("RESTORE")
	case command.EqualFold(name, "xadd"), command.EqualFold(name, "xtrim"):
		return withoutLimit(args)
	}
	return args
}

// trimOptions are the options of XADD and XTRIM, with how many words follow each.
var trimOptions = map[string]int{
	"nomkstream": 0, "keepref": 0, "delref": 0, "acked": 0, "maxlen": 1, "minid": 1, "idmp": 2, "idmpauto": 1,
}

// withoutLimit drops LIMIT from XADD or XTRIM. A master makes an approximate threshold exact and leaves the LIMIT,
// which a replica ignores.
func withoutLimit(args [][]byte) [][]byte {
	for i := 2; i+1 < len(args); i++ {
		option := strings.ToLower(string(args[i]))
		if option == "limit" {
			return slices.Delete(args, i, i+2)
		}
		words, ok := trimOptions[option]
		if !ok {
			break // the ID
		}
		if next := string(args[i+1]); (option == "maxlen" || option == "minid") && (next == "=" || next == "~") {
			words++
		}
		i += words
	}
	return args
}

// canonicalize undoes the node's rename-command directives in a unit. Redis logs and replicates a command under the
// name that its client used.
func (u *Unit) canonicalize(h *command.Handler) {
	for _, args := range u.Commands {
		if spec := h.PublicTable().Find(args); spec != nil {
			h.Canonicalize(spec, args)
		}
	}
}
