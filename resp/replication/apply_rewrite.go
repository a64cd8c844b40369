package replication

import (
	"slices"
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/rdb"
)

// Rewrite returns a command in the form that a client may send. Redis takes some forms only from its master and from
// its append-only file.
func Rewrite(args [][]byte) [][]byte {
	switch name := args[0]; {
	case command.EqualFold(name, "restore-asking"): // what MIGRATE sends within a Redis Cluster
		args[0] = []byte("RESTORE")
	case command.EqualFold(name, "bitroarop"): // compressed bitmaps are strings here
		args[0] = []byte("BITOP")
	case command.EqualFold(name, "bitconvert") && len(args) == 2: // it also creates the key
		return [][]byte{[]byte("APPEND"), args[1], {}}
	case command.EqualFold(name, "bless") && len(args) > 2: // keys have no mark against eviction
		return [][]byte{[]byte("EXISTS"), args[2]}
	case command.EqualFold(name, "xadd"), command.EqualFold(name, "xtrim"):
		return withoutLimit(args)
	case command.EqualFold(name, "hpexpireat") && len(args) > 2:
		args[2] = withinFieldDeadlines(args[2])
	case command.EqualFold(name, "hsetex"):
		for i := 2; i+1 < len(args) && !command.EqualFold(args[i], "fields"); i++ {
			if command.EqualFold(args[i], "pxat") {
				args[i+1] = withinFieldDeadlines(args[i+1])
			}
		}
	}
	return args
}

// withinFieldDeadlines moves a time that only Valkey accepts, such as the year 9999, to the latest that Redis does.
func withinFieldDeadlines(at []byte) []byte {
	if n, err := strconv.ParseInt(string(at), 10, 64); err == nil && n > rdb.MaxFieldDeadline {
		return number(rdb.MaxFieldDeadline)
	}
	return at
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
