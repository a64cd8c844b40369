package region_test

import (
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// sharingATrip are commands that go to their home together, or need no keys.
var sharingATrip = []string{
	"INCR h:a", "GET h:b", "MGET h:a h:b", "MSET h:a 5 h:b 7", "DEL h:a h:b", "LPUSH h:l x", "RPOPLPUSH h:l h:m",
	"RPOPLPUSH h:a h:l", "SORT h:m ALPHA", "EVAL return(redis.call('incr',KEYS[1])) 1 h:b", "EVALSHA none 1 h:a",
	"MULTI; INCR h:a; INCR h:b; EXEC", "MULTI; INCR h:a; EXEC", "MULTI; INCR h:a; LPOP h:a; PING; EXEC",
	"QUORUM STRICT -- MGET h:a h:b", "CLIENT REPLY SKIP; MSET h:a 1 h:b 2", "SELECT 1", "SELECT 0", "PING", "NONE",
	"MOVE h:a 1", "PUBLISH h:c m", "MULTI; INCR h:a; PUBLISH h:c m; EXEC",
}

// endingATrip are commands that wait for those before them, or for which those after them wait.
var endingATrip = []string{
	"INCR shared", "EVAL return(redis.call('incr',KEYS[1])) 1 shared", "WATCH h:a", "LPUSH h:l x; BLPOP h:l 0",
	"MULTI; INCR h:a; SELECT 2; INCR h:b; EXEC", "MULTI; INCR h:a; NONE; EXEC",
}

// homeAndFar starts two regions. The first is the home of the keys h:*.
func (w *world) homeAndFar(nodes int) (home, far *site) {
	home = w.start(nodes)
	home.expect("REGION PLACE h:* HOME a", "OK")
	far = w.linked(nodes)
	far.expect("GET h:a", "nil") // opens a connection
	return home, far
}

func (s *site) replies(commands string) string {
	return string(serve(s.handler(s.Nodes[0]), "", batchOf(commands)))
}

func TestForwardedPipelinesAgreeWithLocalOnes(t *testing.T) {
	simulate(t, func(w *world) {
		_, far := w.homeAndFar(1)
		unlinked, rng := w.start(1), rand.New(rand.NewPCG(1, 0))
		for range 100 {
			lines := make([]string, 30)
			for i := range lines {
				from := [][]string{endingATrip, sharingATrip}[min(1, rng.IntN(6))]
				lines[i] = from[rng.IntN(len(from))]
			}
			commands := strings.Join(lines, "; ")
			if got, want := far.replies(commands), unlinked.replies(commands); got != want {
				w.t.Fatalf("%s:\ngot  %q\nwant %q", commands, got, want)
			}
		}
	})
}

func TestForwardedPipelineTakesOneRoundTrip(t *testing.T) {
	simulate(t, func(w *world) {
		_, far := w.homeAndFar(1)
		began := time.Now() // of fake time
		far.replies(strings.Repeat(strings.Join(sharingATrip, ";")+";", 10) + "PING")
		if trips := time.Since(began) / (2 * delays[1]); trips != 1 {
			w.t.Errorf("%d round trips", trips)
		}
	})
}

func TestForwardedPipelineFailsAtACut(t *testing.T) {
	simulate(t, func(w *world) {
		home, far := w.homeAndFar(1)
		w.net.Partition(memnet.Silent, home.hosts(), far.hosts())
		commands := "MSET h:a 1 h:b " + strings.Repeat("x", 20<<20) + "; GET h:a; MGET h:a h:b; PING"
		for _, code := range []string{"-NOQUORUM", "-CLUSTERDOWN"} { // with a connection, and without
			if got := far.replies(commands); !matches(got, strings.Repeat(code+"*\r\n", 3)+"+PONG\r\n") {
				w.t.Errorf("got %q, want three times %s", got, code)
			}
		}
	})
}

func TestForwardedScriptIsCached(t *testing.T) {
	simulate(t, func(w *world) {
		_, far := w.homeAndFar(1)
		far.expect("EVAL return(7) 1 h:a; EVALSHA "+far.do("EVAL return(redis.sha1hex('return(7)')) 0")+" 0", "7")
	})
}

func TestLocalCommandsDoNotQueueBehindOtherRegions(t *testing.T) {
	simulate(t, func(w *world) {
		w.maxInFlight = 8
		_, far := w.homeAndFar(3)
		for _, distant := range []string{"INCR h:n", "QUORUM REGIONS 2 -- INCR n"} {
			var all sync.WaitGroup
			for range 40 {
				all.Go(func() { far.do(distant) })
			}
			synctest.Wait()
			began := time.Now() // of fake time
			far.expect("SET near 1", "OK")
			waited := time.Since(began)
			if all.Wait(); waited >= delays[1] || time.Since(began) < 10*delays[1] {
				w.t.Errorf("%s took %s, and a local command %s", distant, time.Since(began), waited)
			}
		}
	})
}

// The home's session does not track what a script reads.
func TestForwardedScriptInvalidatesItsKeys(t *testing.T) {
	simulate(t, func(w *world) {
		_, far := w.homeAndFar(1)
		got := far.replies("HELLO 3; CLIENT TRACKING ON; EVAL_RO return(redis.call('get',KEYS[1])) 1 h:a")
		if !strings.Contains(got, ">2\r\n$10\r\ninvalidate\r\n*1\r\n$3\r\nh:a\r\n") {
			t.Errorf("%q", got)
		}
	})
}

// Neighboring commands share one request to their home, even if their quorums differ in REGIONS.
func TestForwardedCommandsRunOnceWhenRegionsChange(t *testing.T) {
	simulate(t, func(w *world) {
		home, far := w.homeAndFar(1)
		const incr = "QUORUM REGIONS 1 -- EVAL return(redis.call('incr',KEYS[1])) 1 h:n"
		got := far.replies("QUORUM REGIONS 2; " + incr + "; PUBLISH h:c done; " + incr + "; MGET h:n h:m")
		if want := "+OK\r\n:1\r\n:0\r\n:2\r\n*2\r\n$1\r\n2\r\n$-1\r\n"; got != want {
			w.t.Errorf("got %q, want %q", got, want)
		}
		home.expect("GET h:n", "2")
	})
}

// A follower's checkpoints are in its own region, so it could not tell whether a forwarded write has taken effect.
func TestReplayIsNotForwarded(t *testing.T) {
	simulate(t, func(w *world) {
		home, far := w.homeAndFar(1)
		client := far.handler(far.Nodes[0]).NewInner("follow")
		client.Replay()
		for _, commands := range []string{"INCR h:n", "MULTI; INCR h:n; EXEC", "MULTI; INCR h:n; INCR h:m; EXEC"} {
			if got := string(client.Run(batchOf(commands))); !strings.Contains(got, "-ERR ") ||
				!strings.Contains(got, "key has its home in") {
				w.t.Errorf("%s: %q", commands, got)
			}
		}
		home.expect("GET h:n", "nil")
	})
}
