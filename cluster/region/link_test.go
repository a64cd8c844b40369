package region_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/clustertest"
	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/resp/command"
)

func TestAddCopiesEverything(t *testing.T) {
	simulate(t, func(w *world) {
		a := w.start(3)
		a.fill(5000)
		for i := range 600 { // one is fetched in a message, and one in pages
			a.expect(fmt.Sprintf("RPUSH long %0100d; RPUSH huge %01000d", i, i), fmt.Sprint(i+1))
		}
		a.expect("ACL SETUSER ann on nopass +get; SELECT 3; SET other db", "OK")
		script := a.do("SCRIPT LOAD return(7)")
		b := w.start(1)
		b.expect("SCRIPT FLUSH", "OK")
		a.expect("REGION ADD "+b.address(), "b")
		b.expect("GET k1", "-LOADING*")
		b.await("EXISTS k1", "1")
		b.expect("DBSIZE", "5002")
		w.settle()
		time.Sleep(10 * time.Second) // fake time
		c := w.linked(5)
		a.expect("REGION ADD "+c.address(), "c")
		for _, s := range w.sites {
			s.expect("MULTI; LLEN long; LLEN huge; EVALSHA "+script+" 0; EXEC", "[600 600 7]")
			s.expect("DBSIZE", "5002")
			s.expect("SELECT 3; GET other", "db")
			s.expect("ACL USERS", "[ann default]")
		}
		if copied := c.link(a).Repaired + c.link(b).Repaired; copied > 5100 {
			w.t.Errorf("%d objects were copied for 5003 keys", copied)
		}
		c.expect("RPUSH huge last; ACL DELUSER ann", "1")
		a.await("LINDEX huge -1", "last")
		a.await("ACL USERS", "[default]")
		users := a.handler(a.Nodes[0]).Users()
		if err := command.MarkFileUsers(a.Nodes[0].Register(), users); err != nil {
			w.t.Fatal(err)
		}
		w.settle()
		if len(c.Nodes[0].Register().List("userline/")) != len(users) {
			w.t.Error("another region would apply the line of a user again")
		}
	})
}

func TestAddRefuses(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.start(1, func(c *clustertest.Config) { c.SerialKeys = []string{"lock:*"} }), w.start(1)
		add := "REGION ADD " + b.address()
		a.expect("REGION ADD "+a.address(), "-ERR there is a region a already")
		a.expect(add, "-ERR serial-keys lock:*: serial keys must be local or have a home*")
		a.expect("REGION PLACE lock:* HOME a", "OK")
		for _, c := range []struct{ spoil, mend, want string }{
			{"SET k v", "DEL k", "*must be empty"},
			{"ACL SETUSER bob", "ACL DELUSER bob", `*has its own "user/bob"*`},
			{"SWAPDB 0 1", "SWAPDB 0 1", "*swap them back first"},
		} {
			b.do(c.spoil)
			a.expect(add, c.want)
			b.do(c.mend)
		}
		a.expect(add, "b")
		w.settle()
		b.expect("SET lock:1 b NX", "OK")
		a.expect("SET lock:1 a NX", "nil")
		a.expect("QUORUM SERIAL -- SET k v", "-ERR serial keys must*")
	})
}

func TestStoppedLinksNameTheCause(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(1)
		stops := func(cause string) {
			w.t.Helper()
			a.await("REGION STATUS", "*state down cause *"+cause+"*")
			b.await("REGION STATUS", "*state down cause *"+cause+"*")
		}
		const next = "another secret that is long enough"
		b.configure(func(s *region.Settings) { s.Secrets = []string{next, secret} })
		w.cut(a, b)
		w.net.HealAll()
		stops("no region-secret in common")
		a.expect("SET k 1", "OK")
		a.configure(func(s *region.Settings) { s.Secrets = []string{secret, next} })
		b.await("GET k", "1")

		b.SetClock(0, -time.Minute)
		stops("ahead, more than max-clock-drift")
		b.expect("SET k 2", "OK")
		b.SetClock(0, 0)
		a.await("GET k", "2")

		a.configure(func(s *region.Settings) { s.Backlog = 1000 })
		a.fill(100)
		b.await("REGION STATUS", "*catching-up cause the region-backlog of its node * was full*")
		b.receive(a)
		b.expect("DBSIZE", "101")

		b.kill(100, 0)
		old := b.Image(0)
		b.restart(0)
		a.expect("DEL k", "1")
		a.Await("reaped", func() bool { return a.tombstones() == 0 })
		b.kill(100, 0)
		b.Restore(0, old)
		b.restart(0)
		stops("region b was restored from an old copy")
		a.expect("GET k", "nil")

		b.kill(100, 0)
		b.Wipe(0)
		b.restart(0)
		a.await("REGION STATUS", "*another cluster answers at its address*")
		a.expect("REGION REMOVE b", "-ERR region b is down*")
		a.expect("REGION REMOVE b FORCE; REGION ADD "+b.address(), "b")
		b.await("EXISTS k k1", "1")
	})
}

func TestRemoveWaitsForTheLastWrites(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(3)
		w.cut(a, b)
		b.expect("SET k last; REGION REMOVE b", "OK")
		b.expect("SET k later", "-READONLY*")
		time.Sleep(10 * time.Second) // fake time
		w.net.HealAll()
		a.await("REGION STATUS", "*state unlinked*")
		a.expect("GET k", "last")
		a.expect("FLUSHALL", "OK")
		b.expect("SET k later", "-READONLY*")
		b.configure(func(s *region.Settings) { s.Name = "" })
		b.expect("SET k alone GET", "last")
	})
}

func TestDestroyedRegion(t *testing.T) {
	simulate(t, func(w *world) {
		a, b, c := w.linked(1), w.linked(1), w.linked(1)
		a.expect("QUORUM REGIONS 4", "-ERR impossible quorum*")
		w.cut(a, c)
		a.expect("QUORUM REGIONS 2; MSET x 1 y 1; SADD set 1 2 3", "3")
		a.expect("QUORUM REGIONS 3 -- SET z 1", "-NOQUORUM*")
		a.expect("MULTI; QUORUM REGIONS 3 -- SET z 1; EXEC", "-NOQUORUM*")
		a.expect("QUORUM REGIONS 3; MULTI; QUORUM STRICT -- SET z 1; EXEC", "-NOQUORUM*")
		time.Sleep(20 * time.Second) // fake time
		b.expect("SADD set 4", "1")  // builds on a write that c lacks
		c.receive(b)
		c.expect("SCARD set", "4")
		var written []time.Time
		for range 40 {
			a.expect("INCR n", "*")
			written = append(written, time.Now())
			time.Sleep(30 * time.Millisecond) // fake time
		}
		safe := time.Now().Add(-a.status().AtRisk)
		w.cut(a, b)
		a.kill(0, 0)
		b.expect("REGION REMOVE a FORCE", "OK")
		c.await("MGET x y", "[1 1]")
		w.settle(b, c)
		kept, _ := strconv.Atoi(c.do("GET n"))
		if promised := slices.IndexFunc(written, safe.Before); promised < 1 || kept < promised {
			w.t.Errorf("%d writes were reported safe, and %d are left", promised, kept)
		}
		w.net.HealAll()
		a.restart(0)
		a.await("SET x 2", "-READONLY*")
		b.expect("GET x", "1")
	})
}

func TestPlacement(t *testing.T) {
	simulate(t, func(w *world) {
		a := w.start(3)
		a.expect("MSET cache:old 1 eu:old 1; REGION PLACE cache:* LOCAL; REGION PLACE eu:* HOME a", "OK")
		b := w.linked(1)
		b.expect("REGION PLACE us:* HOME nowhere", "-ERR there is no region nowhere")
		b.expect("REGION PLACE eu:o* LOCAL", "-ERR region a: keys match the pattern*")
		b.expect("REGION PLACE us:* HOME b; SET cache:k b; INCR eu:old", "2")
		a.await("REGION STATUS", "*us:*")
		a.expect("MSET cache:k a shared a", "OK")
		a.expect("MSET eu:1 1 us:1 1", "-ERR keys with a home cannot*")
		a.expect("QUORUM REGIONS 2 -- SET eu:1 1", "-ERR QUORUM REGIONS applies only*")
		a.expect("QUORUM REGIONS 2; MULTI; INCR us:1; INCR us:2; EXEC", "-ERR QUORUM REGIONS applies only*")
		w.settle()
		b.expect("MGET cache:k cache:old shared", "[b nil a]")
		if keys := b.Nodes[0].Store.Keys(nil); keys != 2 {
			w.t.Errorf("b stores %d keys, want its local one and the shared one", keys)
		}
		time.Sleep(20 * time.Second) // fake time
		a.expect("REGION PLACE cache:old SHARED FORCE", "OK")
		b.await("GET cache:old", "1")

		b.expect("SWAPDB 0 1", "-ERR SWAPDB is not allowed*")
		b.expect("FLUSHALL", "-ERR a flush deletes*")
		b.expect("EVAL return(redis.call('flushdb')) 0", "-ERR a flush deletes*")
		b.configure(func(s *region.Settings) { s.Flush = true })
		b.expect("FLUSHALL", "OK")
		a.receive(b)
		a.expect("MGET shared cache:k eu:old", "[nil a 2]")
		w.cut(a, b)
		b.await("GET eu:old", "-CLUSTERDOWN*home region a*")
		b.expect("SET shared b; QUORUM REGIONS 2 -- FLUSHALL", "-NOQUORUM*")
	})
}

func TestSessionTokens(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(3), w.linked(3)
		a.SetClock(1, 2*time.Second)
		b.SetClock(2, -time.Second)
		for i, from, to := 1, a, b; i <= 30; i, from, to = i+1, to, from {
			from.expect(fmt.Sprintf("SET k%d v; INCR moves", i), fmt.Sprint(i))
			to.receive(from)
			to.expect(fmt.Sprintf("GET k%d", i), "v")
		}
		w.cut(a, b)
		token := a.do("SESSION TOKEN")
		a.expect("SESSION WAIT "+token+" 1", "OK")
		b.expect("SESSION WAIT "+token+" 500", "-TRYAGAIN*")
		b.expect("SESSION WAIT X"+token+" 500", "-ERR the session token is from a region that is not linked")
		b.expect("SESSION WAIT nonsense 500", "-ERR invalid session token")
	})
}

func TestEightRegions(t *testing.T) {
	simulate(t, func(w *world) {
		for range region.MaxRegions {
			w.linked(1)
		}
		all := w.sites
		for _, s := range all {
			s.expect("INCR n", "1")
		}
		w.settle()
		for _, s := range all {
			s.expect("GET n", "8")
		}
		all[3].expect("REGION ADD "+w.start(1).address(), "-ERR at most 8 regions can be linked")
	})
}
