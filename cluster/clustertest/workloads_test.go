package clustertest

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

// workload sets up what a few workers do on shared keys. They repeat step, and check follows when all have ended.
type workload func(first *worker) (step, check func(*worker))

// In these commands $ stands for the prefix of the keys, and @ for a unique number. A <part> is repeated often enough
// for a tree, or once.
var workloads = map[string]workload{
	"incr":    counter("set $n 0", "incr $n|eval return(redis.call('incr',ARGV[1])) 0 $n", "get $n|mget $x $n"),
	"hincrby": counter("hset $h n 0< field# 1>", "hincrby $h n 1|expire $h 99999;hincrby $h n 1", "hget $h n"),
	"zincrby": counter("zadd $z 0 n< -1 member#>", "zincrby $z 1 n", "zscore $z n|zrange $z -1 -1 withscores"),
	"rpush":   counter("rpush $l< element#>", "rpush $l x|multi;incr $x;lpush $l x;exec", "llen $l"),
	"append":  counter("set $s <0123456789>", "append $s x", "strlen $s|multi;get $x;strlen $s;exec"),
	"sadd":    counter("sadd $m< member#>", "multi;sadd $m @;scard $m;exec", "scard $m|sintercard 2 $m $m"),

	"list":   jobQueue("lpush $a job@|lpush $b job@", "lmpop 2 $a $b right|rpop $a|brpop $a $b 0.02|brpop $b 0.001"),
	"lmove":  jobQueue("lpush $a job@", "rpoplpush $a $b|blmove $a $b right left 0.02|blmove $a {$a}b left left 0.001"),
	"zset":   jobQueue("zadd $a @ job@|zadd $b @ job@", "zmpop 2 $a $b min|zpopmax $a|bzpopmin $a $b 0.02"),
	"set":    jobQueue("sadd $a job@", "spop $a|spop $a 2|multi;smembers $a;del $a;exec"),
	"rename": jobQueue("rpush $a job@", "multi;rpush $a x;rename $a $b;lrange $b 0 -1;exec|lpop $a"),
	"stream": jobQueue("xadd $x * f job@",
		"xreadgroup group g c count 1 streams $x >|xreadgroup group g d block 20 streams $x >"),

	"plain":  ownKeys,
	"lock":   lockedCounter,
	"watch":  watchedTransfer,
	"mset":   equalKeys("multi;mset $a @ $b @ $c @;exec|del $a $b $c"),
	"multi":  equalKeys("multi;set $a @;set $b @;set $c @;exec|multi;incr $a;incr $b;incr $c;exec|del $a $b $c"),
	"replay": numberedTransactions,
}

func lastNumber(reply string) int64 {
	n, _ := strconv.ParseInt(reply[strings.LastIndexByte(reply, ' ')+1:], 10, 64)
	return n
}

// counter checks that each increment gets its own number, and that no command misses one that was acknowledged.
func counter(create, increment, read string) workload {
	return func(first *worker) (step, check func(*worker)) {
		first.send(create)
		start := lastNumber(first.send(read))
		var given sync.Map
		var count, acknowledged atomic.Int64
		step = func(w *worker) {
			floor := acknowledged.Load()
			if n := lastNumber(w.send(read)); n < floor {
				w.fail("%d was acknowledged before", floor)
			}
			n := lastNumber(w.send(increment))
			if _, repeated := given.LoadOrStore(n, true); repeated || n <= floor {
				w.fail("the number is not new")
			}
			count.Add(1)
			acknowledged.Store(n)
		}
		return step, func(w *worker) {
			if want := start + count.Load(); lastNumber(w.send(read)) != want {
				w.fail("want %d", want)
			}
		}
	}
}

// jobQueue checks that each job is delivered once. The first way to pop must find any job.
func jobQueue(push, pop string) workload {
	return func(first *worker) (step, check func(*worker)) {
		first.send("xgroup create $x g 0 mkstream")
		var delivered sync.Map
		var waiting atomic.Int64
		take := func(w *worker, pop string) (found bool) {
			for word := range strings.FieldsSeq(w.send(pop)) {
				if !strings.HasPrefix(word, "job") {
					continue
				}
				if _, repeated := delivered.LoadOrStore(word, true); repeated {
					w.fail("%s is delivered twice", word)
				}
				waiting.Add(-1)
				found = true
			}
			return found
		}
		step = func(w *worker) {
			if w.random.IntN(2) == 0 {
				take(w, pop)
				return
			}
			w.send(push)
			waiting.Add(1)
		}
		return step, func(w *worker) {
			for more := true; more; {
				more = take(w, strings.Split(pop, "|")[0])
			}
			if waiting.Load() != 0 {
				w.fail("%d jobs are lost", waiting.Load())
			}
		}
	}
}

// ownKeys checks that each worker reads its latest leaderless write.
func ownKeys(*worker) (step, check func(*worker)) {
	var count atomic.Int64
	return func(w *worker) {
		key, n := "$"+itoa(int(count.Add(1))), itoa(w.random.IntN(1e9))
		w.send("set " + key + " " + n + "|setex " + key + " 9999 " + n)
		if !strings.HasSuffix(w.send("get "+key+"|mget $x "+key), n) {
			w.fail("want %s", n)
		}
	}, func(*worker) {}
}

// lockedCounter increments a key by GET and SET, under a lock.
func lockedCounter(*worker) (step, check func(*worker)) {
	var count atomic.Int64
	check = func(w *worker) {
		if lastNumber(w.send("get $n")) != count.Load() {
			w.fail("want %d", count.Load())
		}
	}
	return func(w *worker) {
		if w.send("set $lock @ nx ex 9999") != "OK" {
			return
		}
		check(w)
		w.send("set $n " + itoa(int(count.Add(1))))
		if lastNumber(w.send("del $lock|eval return(redis.call('del',KEYS[1])) 1 $lock")) != 1 {
			w.fail("the lock is gone")
		}
	}, check
}

// watchedTransfer moves units between two keys, in optimistic transactions.
func watchedTransfer(*worker) (step, check func(*worker)) {
	var count atomic.Int64
	step = func(w *worker) {
		a, b := lastNumber(w.send("watch $a $b;get $a")), lastNumber(w.send("get $b"))
		if strings.HasSuffix(w.send("multi;set $a "+itoa(int(a+1))+";set $b "+itoa(int(b-1))+";exec"), "OK") {
			count.Add(1)
		}
	}
	return step, func(w *worker) {
		if lastNumber(w.send("get $a")) != count.Load() || lastNumber(w.send("get $b")) != -count.Load() {
			w.fail("%d transfers were committed", count.Load())
		}
	}
}

// equalKeys checks that no read sees a part of a write.
func equalKeys(write string) workload {
	return func(*worker) (step, check func(*worker)) {
		check = func(w *worker) {
			words := strings.Fields(w.send("mget $a $b $c|multi;get $a;get $b;get $c;exec"))
			if len(slices.Compact(words[len(words)-3:])) != 1 {
				w.fail("the keys differ")
			}
		}
		return func(w *worker) {
			w.send(write)
			check(w)
		}, check
	}
}

// numberedTransactions runs any command together with an INCR. In that order a single node must give the same replies.
func numberedTransactions(first *worker) (step, check func(*worker)) {
	types := pickOne(first.random, "S|L|H|M|Z|P|X")
	commands := slices.DeleteFunc(slices.Clone(sequentialCommands), func(line string) bool {
		letter := keyLetter.FindString(line)
		return letter != types && letter != "K" || strings.ContainsAny(line, ";*") || strings.HasPrefix(line, "scan")
	})
	var mu sync.Mutex
	history := map[int64]exchange{}
	step = func(w *worker) {
		line := shortStrings.Replace(randomCommand(w.random, commands, types, w.random.IntN(1000)))
		n := lastNumber(w.send("multi;" + drawnKey.ReplaceAllString(line, "$$$0") + ";incr $n;exec"))
		mu.Lock()
		defer mu.Unlock()
		if _, repeated := history[n]; repeated {
			w.fail("the number is not new")
		}
		history[n] = w.last
	}
	return step, func(w *worker) {
		for _, n := range slices.Sorted(maps.Keys(history)) {
			w.last = history[n]
			if want, _ := w.single.repeat(0, 0, w.last.line); !isSameReply(w.last.line, w.last.reply, want) {
				w.fail("want %.100s", want)
				return
			}
		}
	}
}

func pickOne(random *rand.Rand, choices string) string {
	all := strings.Split(choices, "|")
	return all[random.IntN(len(all))]
}
