package redis

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/frontend"
)

func TestBlockedClaimWakesWhenAnEntryIsIdleOrReleased(t *testing.T) {
	waiters(t, func(t *testing.T, n *node, dial func() *client) {
		worker, rescuer := dial(), dial()
		for _, line := range []string{"xadd x 1 f v", "xgroup create x g 0", "xreadgroup group g a streams x >"} {
			worker.do(line)
		}
		rescuer.wait("xreadgroup group g b block 3000 claim 5000 streams x >")
		rescuer.expect("<nil>")
		rescuer.wait("xreadgroup group g b block 0 claim 5000 streams x >")
		rescuer.expect("[[x [[1-0 [f v] 5000 1]]]]")
		rescuer.wait("xreadgroup group g c block 0 claim 60000 streams x >")
		released := time.Now()
		worker.do("xnack x g silent ids 1 1")
		rescuer.expect(fmt.Sprintf("[[x [[1-0 [f v] %d 1]]]]", released.UnixMilli()))
		if info := worker.do("info clients").(string); !strings.Contains(info, "blocked_clients:0\r\n") {
			t.Error(info)
		}
	})
}

func TestMessagesOfProducersExpireAndAreRemoved(t *testing.T) {
	bothWays(t, func(t *testing.T, n *node, s *frontend.Session, pass func(time.Duration)) {
		add := func(producer string) any { return n.reply(t, s, batchOf("xadd x maxlen 1 idmp "+producer+" i * f v")) }
		cells := func() (count int) {
			for range n.object(t, "x").From("") {
				count++
			}
			return count
		}
		first, one := add("p"), cells()
		for i := range 10 {
			add(fmt.Sprint("gone", i))
		}
		pass(99 * time.Second)
		if again := add("p"); again != first {
			t.Errorf("a repeat within the duration was answered with %v, want %v", again, first)
		}
		pass(2 * time.Second)
		if again := add("p"); again == first {
			t.Errorf("a message was recognized after its duration")
		}
		for range 3 {
			pass(101 * time.Second)
			add("p")
		}
		if got := cells(); got != one {
			t.Errorf("%d cells for one message, want %d", got, one)
		}
	})
}

// A master replicates a producer's new message with its ID, and a repeat with an asterisk. The repeat must add nothing,
// however late it is replayed.
func TestReplayedMessagesOfProducers(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	s.Replay = true
	n.run(s, "multi", "xadd x idmp p old 1-1 f v", "xadd x idmp p old * f v",
		"xadd x idmpauto p 99999999999999-0 f v", "exec")
	n.expect(t, n.session(), "xlen x", "2", "xadd x idmpauto p * f v", "99999999999999-0")
}

func TestXinfoShowsNewFieldsOnlyWhereTheyAreUsed(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.run(s, "xadd x 1 f v", "xgroup create x g 0", "xreadgroup group g c streams x >")
	if info := n.run(s, "xinfo stream x full"); strings.Contains(info, "idmp") || strings.Contains(info, "nacked") {
		t.Errorf("a client of Redis 7 would refuse %q", info)
	}
	n.run(s, "xnack x g fail ids 1 1", "xadd x idmp p i * f v", "xadd x idmp p i * f v", "xadd x idmp p j * f v")
	info := fmt.Sprint(plain(n.reply(t, s, batchOf("xinfo stream x full"))))
	for _, want := range []string{
		"idmp-duration 100 idmp-maxsize 100 pids-tracked 1 iids-tracked 2 iids-added 2 iids-duplicates 1 entries",
		"pel-count 1 nacked-count 1 pending [[1-0  0 1]]",
	} {
		if !strings.Contains(info, want) {
			t.Errorf("%q is not in %s", want, info)
		}
	}
}

// Released entries and producers' messages survive DUMP and RESTORE from Redis to a node, COPY, and DUMP and RESTORE
// back to Redis.
func TestStreamStateMovesBetweenRedis8AndANode(t *testing.T) {
	r := connectRedis(t, testkit.Redis8.Start(t))
	n := newKeyspace(t)
	s := n.session()
	r.doAll(batchOf("xadd x 1 f v", "xadd x 2 f v", "xadd x 3 f v", "xcfgset x idmp-maxsize 2 idmp-duration 9000",
		"xgroup create x g 0", "xreadgroup group g c streams x >", "xnack x g fatal ids 2 3 1",
		"xadd x idmp p i * f v", "xadd x idmpauto p * a 1 b 2 a 1", "xadd x 99999999999999 f v"))
	restore := func(key string, payload any) [][][]byte {
		return [][][]byte{{[]byte("restore"), []byte(key), []byte("0"), []byte(payload.(string))}}
	}
	n.reply(t, s, restore("moved", r.doAll(batchOf("dump x"))[0]))
	n.run(s, "copy moved x")
	if got := plain(r.doAll(restore("back", n.reply(t, s, batchOf("dump x"))))[0]); got != "OK" {
		t.Fatal(got)
	}
	for _, line := range []string{
		"xadd KEY idmp p i * f v", "xadd KEY idmpauto p * b 2 a 1 a 1", "xpending KEY g - + 9",
		"xidmprecord KEY p i 1", "xidmprecord KEY p k 9", "xidmprecord KEY p k 99999999999999",
		"xadd KEY idmp p k * f v",
		"xreadgroup group g d claim 1000000000 count 1 streams KEY >", "xpending KEY g - + 9", "xlen KEY",
	} {
		on := func(key string) [][][]byte { return batchOf(strings.ReplaceAll(line, "KEY", key)) }
		want := withoutIdleTimes(r.doAll(on("x"))[0])
		if got := withoutIdleTimes(n.reply(t, s, on("x"))); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v, in Redis %v", line, got, want)
		}
		back := strings.ReplaceAll(fmt.Sprint(withoutIdleTimes(r.doAll(on("back"))[0])), "back", "x")
		if back != fmt.Sprint(want) {
			t.Errorf("%s after the way back: %v, want %v", line, back, want)
		}
	}
}

// An approximate trim leaves less than a block too much, which is few entries if they are long.
func TestApproximateTrimOfLongEntries(t *testing.T) {
	for size, want := range map[int]string{1: "60", 2000: "12", 9000: "10"} {
		overStores(t, func(t *testing.T, n *node) {
			s := n.session()
			for range 60 {
				n.run(s, "xadd x maxlen ~ 10 * f "+strings.Repeat("v", size))
			}
			n.expect(t, s, "xlen x", want)
			if info := fmt.Sprint(n.reply(t, s, batchOf("xinfo stream x"))); size > 8<<10 &&
				!strings.Contains(info, "radix-tree-keys 10 ") {
				t.Errorf("ten blocks are shown as %.60s", info)
			}
		})
	}
}
