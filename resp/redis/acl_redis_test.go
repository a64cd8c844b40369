package redis

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// ruleWords are the building blocks of random rules, besides commands and categories. Some are invalid.
var ruleWords = []string{
	"on", "off", "ON", "nopass", "resetpass", ">pw", ">other", "<pw", "<nope", "#" + strings.Repeat("0a", 32),
	"!" + strings.Repeat("0a", 32), "#12",
	"~*", "allkeys", "resetkeys", "~foo*", "~b?r", "%R~r*", "%W~r*", "%RW~x", "%RR~x", "%Q~x", "~a b", "%r~low",
	"&*", "allchannels", "resetchannels", "&ch*", "&news", "+@all", "-@all", "allcommands", "nocommands", "+@nope",
	"+nope", "-nope", "nope", "",
	"reset", "clearselectors", "sanitize-payload", "skip-sanitize-payload",
	"+select|0", "+select|1", "-select|0", "+get|", "+config|get|x", "+config|nope", "+config|",
	"(+get ~sel*)", "(%R~one +@read)", "(+@all", "~x)", "(", "()", "(+nope)", "(on)", "( ~a  +set )",
}

var dryWords = []string{
	"foo1", "bar", "r1", "x", "sel9", "one", "low", "0", "1", "2", "get", "store", "by", "limit", "left", "ex", "ch1",
}

type ruleRandom struct {
	*rand.Rand
	commands []*command.Spec // that Redis has, too
}

func pick[T any](r ruleRandom, from []T) T { return from[r.IntN(len(from))] }

func (r ruleRandom) rule() string {
	switch r.IntN(6) {
	case 0:
		return pick(r, []string{"+@", "-@"}) + pick(r, command.CategoryNames[:])
	case 1, 2:
		return pick(r, []string{"+", "-"}) + pick(r, r.commands).FullName()
	}
	return pick(r, ruleWords)
}

// dryRun generates a command with a valid number of arguments.
func (r ruleRandom) dryRun() []string {
	spec := pick(r, r.commands)
	n := max(spec.Arity, -spec.Arity)
	if spec.Arity < 0 {
		n += r.IntN(4)
	}
	args := strings.Split(spec.FullName(), "|")
	switch spec.Name {
	case "xread":
		return append(args, "streams", pick(r, dryWords), pick(r, dryWords), "0", "0")
	case "xreadgroup":
		return append(args, "group", "g", "c", "streams", pick(r, dryWords), pick(r, dryWords), "0", "0")
	}
	for len(args) < n {
		args = append(args, pick(r, dryWords))
	}
	return args
}

// before72 reports whether the redis-server is older than 7.2, which words refusals differently and sorts command
// rules.
func before72(redis *redisServer) bool {
	info, _ := redis.do([]byte("info"), []byte("server")).(string)
	return strings.Contains(info, "redis_version:7.0.")
}

// refused reports whether a reply is -NOPERM.
func refused(reply any) bool {
	e, ok := reply.(replyError)
	return ok && strings.HasPrefix(string(e), "NOPERM ")
}

// TestRulesAgreeWithRedis gives random users the same rules on both servers, and compares their permissions.
func TestRulesAgreeWithRedis(t *testing.T) {
	redis := startRedis(t)
	n := newNode(t)
	s := n.session()
	sameTexts := !before72(redis)
	r := ruleRandom{Rand: rand.New(rand.NewPCG(1, 2))}
	for _, spec := range Table().All {
		if spec.Since == command.Kindred || len(spec.Subcommands) > 0 && spec.Arity == -2 && r.IntN(4) > 0 {
			continue
		}
		known := redis.do([]byte("command"), []byte("info"), []byte(spec.FullName())).([]any)[0]
		if known != (replyNull{}) {
			r.commands = append(r.commands, spec)
		}
	}
	for range 1500 {
		user := pick(r, []string{"alice", "bob", "carol"})
		batch := [][]string{{"acl", "setuser", user}, {"acl", "getuser", user}, {"acl", "list"}}
		for range r.IntN(5) {
			batch[0] = append(batch[0], r.rule())
		}
		for range 8 {
			batch = append(batch, append([]string{"acl", "dryrun", user}, r.dryRun()...))
		}
		compareRules(t, redis, n, s, batch, sameTexts)
		if t.Failed() {
			return
		}
	}
}

// overlooked reports whether Kindred deliberately differs from Redis. Redis finds no key in PFMERGE with one key, and
// so lets any user run it. Random BITFIELD arguments are invalid, and Redis then treats the command as a write.
func overlooked(args []string) bool {
	return len(args) == 5 && args[3] == "pfmerge" || len(args) > 3 && args[3] == "bitfield"
}

func compareRules(t *testing.T, redis *redisServer, n *node, s *frontend.Session, batch [][]string, sameTexts bool) {
	t.Helper()
	commands := make([][][]byte, len(batch))
	for i, args := range batch {
		for _, a := range args {
			commands[i] = append(commands[i], []byte(a))
		}
	}
	ours, theirs := n.replies(t, s, commands), redis.doAll(commands)
	for i, args := range batch {
		if !sameTexts && (i == 1 || i == 2) || overlooked(args) {
			continue
		}
		if !sameTexts {
			switch reply := theirs[i].(type) {
			case string:
				theirs[i] = strings.Replace(reply, "This user", "User "+args[2], 1)
			case replyError:
				// some commands take more in later versions
				if strings.HasPrefix(string(reply), "ERR wrong number of arguments") {
					continue
				}
				// later versions name a different one of several
				const unmatched = "ERR Unmatched parenthesis in acl selector"
				if our, _ := ours[i].(replyError); strings.HasPrefix(string(reply), unmatched) &&
					strings.HasPrefix(string(our), unmatched) {
					continue
				}
			}
		}
		if !reflect.DeepEqual(ours[i], theirs[i]) {
			t.Errorf("%q after %q:\nours   %#v\ntheirs %#v", args, batch[0], ours[i], theirs[i])
		}
	}
}
