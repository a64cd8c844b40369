package clustertest

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/redis"
)

// keyType has a use of each command of a type. K stands for one of two keys, and @ for a small number. Replies must
// depend only on earlier commands.
type keyType struct{ fill, show, commands string }

const genericCommands = `copy K K replace|del K|del K K|exists K|exists K K|expire K 99999 nx|expireat K 400000000@|
pexpire K 0|pexpireat K 400000000@000|expiretime $none|pexpiretime $none|ttl $none|pttl $none|persist K|move K 1|
rename K K|renamenx K K|touch K K|type K|unlink K K|object refcount K`

var keyTypes = []keyType{
	{"set K 1<0>", "get K", `append K @|bitcount K|bitfield K incrby u4 4 1|bitfield_ro K get u8 0|bitop xor K K K|
bitpos K 1|decr K|decrby K @|delex K ifne 1|delifeq K 10|digest K|dump K|get K|getbit K @|getdel K|getex K persist|
getrange K 0 @|getset K @|incr K|incrby K @|incrbyfloat K 0.@|increx K|lcs K K len|mget K K|mset K @ K @|
msetex 2 K @ K @ xx|msetnx K @ $new@ @|psetex K 9999999 @|set K @|set K @ get|set K @ keepttl|set K @ ifeq 10|
setbit K @ 1|setex K 99999 @|setnx $new@ @|setrange K @ @|strlen K|substr K 0 @|` + genericCommands},
	{"rpush K 1 2 3 4 5< 10000#>", "lrange K 0 -1", `blmove K K left right 0.001|blmpop 0.001 2 K K left|
blpop K 0.001|brpop K K 0.001|brpoplpush K K 0.001|lindex K @|linsert K before 3 @|llen K|lmove K K right left|
lmpop 2 K K right count 2|lpop K|lpos K @|lpush K @|lpushx K @|lrange K 0 @|lrem K 1 @|lset K 1 @|ltrim K 1 -1|rpop K 2|
rpoplpush K K|rpush K @|rpushx K @|sort K desc|sort K store K|sort_ro K limit 0 2 get $*|
lmovem K K left left count 1@ bulk|blmovem K K right left 0.001 exactly 3 obo|move K 1 replace|` + genericCommands},
	{"hset K 1 1 2 2 3 3< field# 1>", "hgetall K", `hdel K @ @|hexists K @|hexpire K 99999 nx fields 1 @|
hexpireat K 400000000@ gt fields 1 @|hexpiretime K fields 1 @|hget K @|hgetall K|hgetdel K fields 1 @|
hgetex K exat 4000000000 fields 1 @|hincrby K @ 1|hincrbyfloat K @ 0.5|hkeys K|hlen K|hmget K @ @|hmset K @ @|
hpersist K fields 1 @|hpexpire K 0 fields 1 @|hpexpireat K 4000000000000 fields 1 @|hpexpiretime K fields 1 @|
hpttl K fields 1 @|hrandfield K 999|hscan K 0 count 999|hset K @ @|hsetex K fnx fields 1 @ @|hsetnx K @ @|hstrlen K @|
httl K fields 1 @|hvals K`},
	{"sadd K @ @ @ @< member#>", "smembers K", `sadd K @|scard K|sdiff K K|sdiffstore K K K|sinter K K|
sintercard 2 K K|sinterstore K K K|sismember K @|smembers K|smismember K @ @|smove K K @|spop K 999|srandmember K 999|
srem K @ @|sscan K 0 count 999|sunion K K|sunionstore K K K|sdiffcard 2 K K|sunioncard 2 K K limit @`},
	{"zadd K 1 @ 1 @ 1 @< 1 member#>", "zrange K 0 -1 withscores", `bzmpop 0.001 2 K K min|bzpopmax K 0.001|
bzpopmin K K 0.001|zadd K gt ch @ @|zcard K|zcount K 0 @|zdiff 2 K K|zdiffstore K 2 K K|zincrby K 1 @|zinter 2 K K|
zintercard 2 K K|zinterstore K 2 K K|zlexcount K - [@|zmpop 2 K K max|zmscore K @ @|zpopmax K|zpopmin K 2|
zrandmember K 999|zrange K 0 @|zrangebylex K - [@|zrangebyscore K 0 @|zrangestore K K 1 -1|zrank K @|zrem K @ @|
zremrangebylex K - [@|zremrangebyrank K 0 0|zremrangebyscore K @ @|zrevrange K 0 @|zrevrangebylex K [@ -|
zrevrangebyscore K @ 0|zrevrank K @|zscan K 0 count 999|zscore K @|zunion 2 K K|zunionstore K 2 K K|
zmove K K max count 2|zmove K K byscore 0 @|bzmove K K min 0.001|zmovemember K K nx members 2 @ @`},
	{"geoadd K 1 1 1 2 2 2< 50.# 50 member#>", "zrange K 0 -1 withscores", `geoadd K ch @ @ @|geodist K 1 2|
geohash K @|geopos K @|georadius K 1 1 500 km store K|georadius_ro K 1 1 500 km asc|georadiusbymember K 1 500 km asc|
georadiusbymember_ro K 1 500 km asc|geosearch K frommember 1 byradius 500 km asc|
geosearchstore K K fromlonlat 1 1 byradius 500 km`},
	{"pfadd K @< #>", "pfcount K", `pfadd K @@|pfcount K|pfcount K K|pfmerge K K|pfdebug encoding K`},
	{"xadd K 1-@ f <value>;xadd K 2-@ f v;xgroup create K g 0;xreadgroup group g c count 1 streams K >",
		"xrange K - +;xpending K g", `xack K g 1-@ 1-@|xackdel K g ids 1 1-@|xadd K @-@ f v|xautoclaim K g c@ 0 0|
xcfgset K idmp-maxsize 1@|xclaim K g c@ 0 1-@ 1-@|xdel K 1-@ 2-@|xdelex K ids 1 2-@|xidmprecord K p @ 1-@|xlen K|
xnack K g fail ids 1 1-@|xpending K g|xrange K - +|xread streams K K 0 0|xread block 1 streams K 1-@|
xreadgroup group g c streams K K > 0|xreadgroup group g c block 1 streams K >|xrevrange K + -|xsetid K 3-@|
xtrim K maxlen 1|xgroup createconsumer K g c@|xgroup setid K g 1-@|xgroup destroy K g|xinfo groups K`},
}

var (
	unorderedReply = regexp.MustCompile(`\b(hgetall|hkeys|hvals|.rand\w+|.scan|sdiff|sinter|sunion|smembers|spop) `)
	placeholder    = regexp.MustCompile(`\bK\b|@`)
	commandTable   = redis.Table()
)

// commandWorkloads has one for each command.
func commandWorkloads() map[string]workload {
	all := map[string]workload{}
	for i, kind := range keyTypes {
		for j, line := range strings.Split(strings.ReplaceAll(kind.commands, "\n", ""), "|") {
			all[fmt.Sprint("c", i, ".", j, ".")] = kind.workload(line)
		}
	}
	return all
}

// workload has one worker repeat a command in all its forms. It must get the replies of a single node.
func (kind keyType) workload(line string) workload {
	forBoth := func(line string) string {
		return strings.ReplaceAll(line, "K", "$0") + ";" + strings.ReplaceAll(line, "K", "$1")
	}
	return func(first *worker) (step, check func(*worker)) {
		first.compare(first.draw(forBoth(kind.fill)))
		step = func(w *worker) {
			if w.random.IntN(4) == 0 {
				w.compare(w.draw(repeatParts("del $0;"+forBoth(kind.fill), 0)))
			}
			forms := formsOf(w.draw(line))
			w.compare(forms[w.random.IntN(len(forms))])
		}
		return step, func(w *worker) { w.compare(forBoth(kind.show)) }
	}
}

// formsOf returns the ways to send a command, which take different paths through a cluster.
func formsOf(line string) []string {
	args := batchOf(commandsOf(line))[0]
	spec, eval := commandTable.Find(args), "eval"
	if spec.Flags&command.WriteFlag == 0 {
		eval = "eval_ro"
	}
	eval += " return(redis.pcall(unpack(ARGV))) "
	return []string{
		line, line + ";" + line, "quorum serial -- " + line, "multi;" + line + ";exec",
		"watch $0;multi;" + line + ";exec", eval + "0 " + line, eval + "2 $0 $1 " + line,
	}
}

func (w *worker) draw(line string) string {
	return placeholder.ReplaceAllStringFunc(line, func(letter string) string {
		if letter == "K" {
			return "$" + itoa(w.random.IntN(2))
		}
		return itoa(w.random.IntN(6))
	})
}

func (w *worker) compare(line string) {
	got := w.send(line)
	want := flat(w.single.pipeline(0, commandsOf(w.last.line)))
	if got != want && (!unorderedReply.MatchString(w.last.line) || sortedWords(got) != sortedWords(want)) {
		w.fail("want %.60s", want)
	}
}
