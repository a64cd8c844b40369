package redis

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/connection"
)

// Each syntax is read to its end, and takes as many words as the command does.
func TestUsagesFitArity(t *testing.T) {
	table := Table()
	for _, s := range table.All {
		if strings.HasPrefix(s.Name, "kindred.") || len(s.Subcommands) > 0 {
			continue
		}
		n, left := connection.LeastArguments(s.Usage)
		if len(left) > 0 {
			t.Errorf("%s: %s: %q is left over", s.FullName(), s.Usage, left)
		}
		n++
		if s.Parent != nil {
			n++
		}
		if want := max(s.Arity, -s.Arity); n != want {
			t.Errorf("%s %s takes %d words, and the table says %d", s.FullName(), s.Usage, n, want)
		}
	}
}

// TestArgumentsAreThoseOfRedis compares what clients build hints from: types, tokens and flags. Some names differ, and
// so does which arguments are integers.
func TestArgumentsAreThoseOfRedis(t *testing.T) {
	for _, c := range []struct {
		server testkit.Server
		names  string
	}{
		{testkit.Redis7, `append blmove blmpop blpop copy decrby expire geoadd getex hincrby hrandfield hset lcs
			linsert lmpop lpos mset restore scan setrange sintercard sort spop xpending xread zadd zmpop zrange
			zrangestore`},
		{testkit.Redis8, `bitop digest hgetdel hgetex increx msetex xackdel xadd xcfgset xdelex xidmprecord
			xnack xreadgroup xtrim zunion zunionstore`},
		{testkit.Valkey, `delifeq hsetex zscan`},
	} {
		t.Run(c.server.String(), func(t *testing.T) {
			r := connectRedis(t, c.server.Start(t))
			n := newKeyspace(t)
			s := n.session()
			for name := range strings.FieldsSeq(c.names) {
				line := batchOf("command docs " + name)
				theirs := strings.ReplaceAll(argumentsIn(r.doAll(line)[0]), "integer", "double")
				ours := strings.ReplaceAll(argumentsIn(n.reply(t, s, line)), "integer", "double")
				if before, after, found := strings.Cut(ours, newerArguments[name]); !found || before+after != theirs {
					t.Errorf("%s\nours   %s\ntheirs %s", name, ours, theirs)
				}
			}
		})
	}
}

// newerArguments are those of Redis 8.12 and Valkey 9.2.
var newerArguments = map[string]string{
	"xread":      "double MAXCOUNT [optional] () double MAXSIZE [optional] () ",
	"xreadgroup": "double MAXCOUNT [optional] () double MAXSIZE [optional] () ",
	"zrange":     "pure-token XX [optional] () ",
	"increx":     "oneof <nil> [optional] (pure-token NX <nil> () pure-token XX <nil> () ) ",
}

// argumentsIn are the arguments in the reply to COMMAND DOCS of one command, as text.
func argumentsIn(docs any) string { return shapeOf(fieldOf(docs.([]any)[1], "arguments")) }

func fieldOf(pairs any, name string) any {
	list := pairs.([]any)
	if i := slices.Index(list, any(name)); i >= 0 {
		return list[i+1]
	}
	return nil
}

func shapeOf(arguments any) (out string) {
	list, _ := arguments.([]any)
	for _, a := range list {
		out += fmt.Sprint(fieldOf(a, "type"), " ", fieldOf(a, "token"), " ", fieldOf(a, "flags"),
			" (", shapeOf(fieldOf(a, "arguments")), ") ")
	}
	return out
}
