package redis

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/frontend"
)

// TestEffectsAgreeWithRedis8 compares the side effects of random commands: their keyspace events, and whether they
// abort a WATCH of one of their arguments. Half of them run on a store that has other replicas.
func TestEffectsAgreeWithRedis8(t *testing.T) {
	commands := 2000
	if testing.Short() {
		commands /= 10
	}
	all := append(commandFamilies(),
		family{name: "field deadlines", words: (*generator).deadlineWords, keys: []string{"h"}},
		family{name: "sort", words: (*generator).sortOrListWords})
	for _, f := range all {
		t.Run(f.name, func(t *testing.T) {
			e := newEffects(t, &f)
			for i := range commands {
				e.node.cluster.store.SetSole(i < commands/2)
				args := e.generator.command()
				e.compare(args)
				if i%3 == 0 { // the second time it often changes nothing
					e.compare(args)
				}
			}
		})
	}
}

func (g *generator) sortOrListWords() []string {
	if g.rng.IntN(2) == 0 {
		return g.sortWords()
	}
	return g.listWords()
}

// effects is a node and a Redis whose side effects are compared.
type effects struct {
	t            *testing.T
	redis, heard *redisServer
	node         *node
	session      *frontend.Session
	generator    *generator
}

func newEffects(t *testing.T, f *family) *effects {
	const classes = "EAnoc"
	e := &effects{t: t, generator: newGenerator(testkit.Seed, f)}
	e.redis = connectRedis(t, testkit.Redis8.Start(t, "--notify-keyspace-events", classes))
	e.heard = e.redis.again()
	e.heard.doAll(batchOf("psubscribe __keyevent@*", "subscribe turn"))
	e.node = newKeyspaceOver(t, engine.DefaultOptions())
	e.node.settings.Events, _ = events.Parse(classes)
	e.session = e.node.session()
	return e
}

func (e *effects) compare(args [][]byte) {
	name := strings.ToLower(string(args[0]))
	if len(args) < 2 || name == "select" || name == "swapdb" {
		return
	}
	watched := args[1+e.generator.rng.IntN(min(2, len(args)-1))]
	batch := append([][][]byte{{[]byte("watch"), watched}, args}, batchOf("multi", "exec", "publish turn x")...)
	theirs, theirEvents := e.redis.doAll(batch), e.heard.events()
	ours, ourEvents := e.node.replies(e.t, e.session, batch), e.node.cluster.events()
	_, theyFail := theirs[1].(replyError)
	_, weFail := ours[1].(replyError)
	if theyFail != weFail || !weFail && !alike(name, theirs[1], ours[1], time.Minute) || name == "spop" {
		e.reset()
		return
	}
	// SET with a deadline that has passed leaves an expired key, which Redis does not make.
	ourEvents = slices.DeleteFunc(ourEvents, func(event string) bool { return strings.HasPrefix(event, "expired ") })
	if !slices.Equal(ourEvents, theirEvents) {
		e.t.Errorf("seed %d: EVENTS %s %.100q: %q, want %q", testkit.Seed, name, args, ourEvents, theirEvents)
	}
	if !reflect.DeepEqual(ours[3], theirs[3]) && !unlikeWatch(name, len(theirEvents) > 0, ours[3]) {
		e.t.Errorf("seed %d: WATCH %s %.100q of %q: EXEC is %v, want %v",
			testkit.Seed, name, args, watched, ours[3], theirs[3])
	}
}

// unlikeWatch reports whether WATCH is known to differ: Redis aborts after an LTRIM that removes nothing and when
// PFCOUNT caches its result. It goes on after PFDEBUG, and after SET of a missing key with a deadline that has passed.
func unlikeWatch(name string, hasEvents bool, ourExec any) bool {
	if _, ran := ourExec.([]any); ran {
		return name == "ltrim" || name == "pfcount"
	}
	return name == "pfdebug" || name == "set" && !hasEvents
}

// reset empties both servers after a command that may have left them with different data. Replies are compared by
// TestCommandsBehaveLikeRedis.
func (e *effects) reset() {
	e.redis.doAll(batchOf("flushall"))
	e.node.run(e.session, "flushall")
}
