package region_test

import (
	"testing"

	"github.com/kindredkv/kindred/cluster/region"
)

// The other regions cannot tell a region that was rolled back from a copy that runs beside the original.
func TestARegionFromAnOldCopyForwardsNothing(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(1)
		a.expect("REGION PLACE jobs HOME a; RPUSH jobs 1 2", "2")
		w.settle()
		b.kill(100, 0)
		old := b.Image(0)
		b.restart(0)
		b.await("LLEN jobs", "2")
		w.settle()
		w.settle() // a learns of the checkpoint of the first round
		b.kill(100, 0)
		b.Restore(0, old)
		b.restart(0)
		b.await("REGION STATUS", "*region b was restored from an old copy*")
		b.expect("LPOP jobs", "-CLUSTERDOWN*region b was restored from an old copy*")
		a.expect("LLEN jobs", "2")
	})
}

// usesOfAHome are the ways in which a command reaches the keys lock:*.
var usesOfAHome = []string{
	"INCR lock:token", "GET lock:token", "MSET lock:a 1 lock:b 1", "MULTI; INCR lock:a; INCR lock:b; EXEC",
	"EVAL return(redis.call('incr',KEYS[1])) 1 lock:token", "BLPOP lock:queue 1",
}

func TestAHomeFromAnOldCopyRefusesItsKeys(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(1)
		b.expect("REGION PLACE lock:* HOME b; REGION PLACE cache LOCAL; INCR lock:token", "1")
		w.settle()
		b.kill(100, 0)
		old := b.Image(0)
		b.restart(0)
		b.await("INCR lock:token", "2")
		w.settle()
		w.settle() // a learns of the checkpoint of the first round
		b.kill(100, 0)
		b.Restore(0, old)
		b.restart(0)
		b.await("REGION STATUS", "*region b was restored from an old copy*")
		for _, command := range usesOfAHome {
			a.expect(command, "-CLUSTERDOWN*region b was restored from an old copy*")
			b.expect(command, "-CLUSTERDOWN*region b was restored from an old copy*")
		}
		b.expect("SET cache 1", "OK")
		b.expect("REGION REMOVE a FORCE; GET lock:token", "1")
	})
}

func TestARemovedHomeRefusesItsKeys(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(3)
		b.expect("REGION PLACE lock:* HOME b; SET shared 1; INCR lock:token", "1")
		w.settle()
		w.cut(a, b)
		a.expect("REGION REMOVE b FORCE; REGION PLACE lock:* HOME a FORCE", "OK")
		w.net.HealAll()
		b.await("REGION STATUS", "*state removed*")
		for _, command := range append(usesOfAHome, "EVAL return(redis.call('incr','lock:token')) 0") {
			b.expect(command, "-CLUSTERDOWN*region b has been removed*clear the directive region*")
		}
		b.expect("GET shared", "1")
		b.configure(func(s *region.Settings) { s.Name = "" })
		b.expect("INCR lock:token", "2")
	})
}
