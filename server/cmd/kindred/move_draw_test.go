package main

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
)

// argumentDoc is an argument as COMMAND DOCS describes it.
type argumentDoc struct {
	name, kind, token string
	flags             []string
	parts             []argumentDoc
}

// commandDoc is a command that may write.
type commandDoc struct {
	name, group string
	blocks      bool
	arguments   []argumentDoc
}

// replyMap reads a map that RESP2 sends as an array.
func replyMap(reply any) map[string]any {
	fields := map[string]any{}
	list, _ := reply.([]any)
	for i := 0; i+1 < len(list); i += 2 {
		fields[replyText(list[i])] = list[i+1]
	}
	return fields
}

func replyText(reply any) string {
	switch r := reply.(type) {
	case nil:
		return ""
	case []byte:
		return string(r)
	default:
		return fmt.Sprint(r)
	}
}

func replyList(reply any) []any {
	list, _ := reply.([]any)
	return list
}

func replyTexts(reply any) (texts []string) {
	for _, element := range replyList(reply) {
		texts = append(texts, replyText(element))
	}
	return texts
}

func argumentDocs(reply any) (list []argumentDoc) {
	for _, element := range replyList(reply) {
		a := replyMap(element)
		list = append(list, argumentDoc{
			name: replyText(a["name"]), kind: replyText(a["type"]), token: replyText(a["token"]),
			flags: replyTexts(a["flags"]), parts: argumentDocs(a["arguments"]),
		})
	}
	return list
}

// keyGroups are the groups of commands on one supported type, and generic those on any.
var keyGroups = []string{"string", "hash", "list", "set", "sorted-set", "stream", "bitmap", "geo", "hyperloglog"}

// writeCommands reads a server's table. MIGRATE needs another server, and PFDEBUG is for Redis's own tests.
func writeCommands(t *testing.T, c redis.Conn) (list []commandDoc) {
	t.Helper()
	writes := replyTexts(must(t, c, "COMMAND", "LIST", "FILTERBY", "ACLCAT", "write"))
	blocking := replyTexts(must(t, c, "COMMAND", "LIST", "FILTERBY", "ACLCAT", "blocking"))
	docs := replyMap(must(t, c, "COMMAND", "DOCS"))
	for _, doc := range maps.Clone(docs) {
		maps.Copy(docs, replyMap(replyMap(doc)["subcommands"]))
	}
	slices.Sort(writes)
	for _, name := range writes {
		doc := replyMap(docs[name])
		group := replyText(doc["group"])
		if (group == "generic" || slices.Contains(keyGroups, group)) && name != "migrate" && name != "pfdebug" {
			arguments := argumentDocs(doc["arguments"])
			list = append(list, commandDoc{name, group, slices.Contains(blocking, name), arguments})
		}
	}
	return list
}

// moveDatabases are those that the drawn commands use.
var moveDatabases = []string{"0", "1", "5"}

// shortTTL is the longest of the short times to live.
const shortTTL = 200 * time.Millisecond

// drawer generates commands on a few keys, members and IDs, so that most of them find existing data.
type drawer struct {
	*rand.Rand
	commands []commandDoc
	payloads []string // for RESTORE
	// persistsOneField is set for a server that replicates HPERSIST with the expired fields that it has left alone.
	persistsOneField bool
	// The command being generated, and the count that an argument such as numkeys has announced.
	doc       commandDoc
	announced int
}

func (d *drawer) pick(choices ...string) string { return choices[d.IntN(len(choices))] }

func (d *drawer) number(from, to int) string { return strconv.Itoa(from + d.IntN(to-from+1)) }

// next draws a command, a transaction or a script.
func (d *drawer) next() (commands [][]string) {
	switch n := d.IntN(4000); {
	case n < 80:
		return [][]string{{"SELECT", d.pick(moveDatabases...)}}
	case n < 280:
		commands = [][]string{{"MULTI"}}
		for range 1 + d.IntN(5) {
			commands = append(commands, d.queued())
		}
		return append(commands, []string{"EXEC"})
	case n < 440:
		const script = `local at = 1
			while at <= #ARGV do redis.pcall(unpack(ARGV, at + 1, at + ARGV[at])); at = at + ARGV[at] + 1 end`
		eval := []string{"EVAL", script, "0"}
		for range 1 + d.IntN(4) {
			words := d.queued()
			eval = append(append(eval, strconv.Itoa(len(words))), words...)
		}
		return [][]string{eval}
	}
	words := d.single()
	if d.doc.blocks { // in a transaction it does not wait
		return [][]string{{"MULTI"}, words, {"EXEC"}}
	}
	return [][]string{words}
}

func (d *drawer) queued() []string {
	if d.IntN(12) == 0 {
		return []string{"SELECT", d.pick(moveDatabases...)}
	}
	return d.single()
}

// single draws a command of the table. Some come in addition: those that fill streams, and those on no key.
func (d *drawer) single() []string {
	d.doc = commandDoc{group: "stream"}
	library := "lib" + d.number(0, 2)
	switch n := d.IntN(6000); {
	case n < 1:
		return []string{"FLUSHALL"}
	case n < 3:
		return []string{"FLUSHDB"}
	case n < 9:
		return []string{"SWAPDB", d.pick(moveDatabases...), d.pick(moveDatabases...)}
	case n < 15:
		code := fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() return %d end)", library, n)
		return []string{"FUNCTION", "LOAD", "REPLACE", code}
	case n < 18:
		return []string{"FUNCTION", "DELETE", library}
	case n < 50:
		return []string{"PUBLISH", "channel", "message"}
	case n < 250:
		return []string{"XADD", d.key(), d.pick("*", d.number(1, 30)+"-*"), "f", d.number(0, 9)}
	case n < 330:
		return []string{"XGROUP", "CREATE", d.key(), d.pick("g0", "g1"), "0", "MKSTREAM"}
	case n < 450:
		return []string{"XREADGROUP", "GROUP", d.pick("g0", "g1"), d.pick("c0", "c1"), "STREAMS", d.key(), ">"}
	}
	d.doc, d.announced = d.commands[d.IntN(len(d.commands))], 0
	return d.reproducible(d.arguments(strings.Split(d.doc.name, "|"), d.doc.arguments))
}

// distancesKey is in the names of the keys that STOREDIST writes.
const distancesKey = "distances"

// reproducible adjusts the commands after which a real replica may differ from its own master.
func (d *drawer) reproducible(words []string) []string {
	by, storeDist := slices.Index(words, "BY"), slices.Index(words, "STOREDIST")
	switch {
	case slices.Contains(words, "FAIL"):
		// No server replicates a BITFIELD whose writes all fail, though it has created or padded the key. This
		// addition changes no bit, and has it replicated.
		return append(words, "OVERFLOW", "WRAP", "INCRBY", "u4", "0", "0")
	case by > 0 && strings.Contains(words[by+1], "*") && slices.Contains(words, "ALPHA"):
		// Elements of equal weight stay in the order of a hash table, which each process seeds at random. So the
		// result is the weights.
		for i := range words {
			if words[i] == "GET" {
				words[i+1] = words[by+1]
			}
		}
		return append(words, "GET", words[by+1])
	case words[0] == "hpersist" && d.persistsOneField:
		// No receiver can tell such a field from one whose HPERSIST is late. See TestFollowOnExpiredFields.
		return []string{words[0], words[1], "FIELDS", "1", words[len(words)-1]}
	case storeDist > 0:
		// The last digits of a distance depend on the math library. They are compared with a tolerance, and no other
		// command builds on them.
		target := storeDist + 1
		if d.doc.name == "geosearchstore" {
			target = 1
		}
		words[target] = d.pick("", "{tag}") + distancesKey + d.number(0, 2)
	}
	return words
}

func (d *drawer) arguments(words []string, list []argumentDoc) []string {
	for _, a := range list {
		if slices.Contains(a.flags, "optional") && d.IntN(3) > 0 {
			continue
		}
		times := 1
		if slices.Contains(a.flags, "multiple") {
			times = d.announced
			if times == 0 {
				times = 1 + d.IntN(3)
			}
			if d.doc.name == "xreadgroup" { // as many IDs as keys
				d.announced = times
			}
		}
		for i := range times {
			if a.token != "" && (i == 0 || slices.Contains(a.flags, "multiple_token")) {
				words = append(words, a.token)
			}
			words = d.argument(words, a)
		}
	}
	return words
}

func (d *drawer) argument(words []string, a argumentDoc) []string {
	switch a.kind {
	case "pure-token":
		return words
	case "block":
		return d.arguments(words, a.parts)
	case "oneof":
		i := d.IntN(len(a.parts))
		return d.arguments(words, a.parts[i:i+1])
	case "key":
		return append(words, d.key())
	}
	if strings.HasPrefix(a.name, "num") {
		d.announced = 1 + d.IntN(3)
		return append(words, strconv.Itoa(d.announced))
	}
	return append(words, cmp.Or(d.time(a.name), d.named(a.name), d.plain(a.kind)))
}

// key usually picks a key of the command's type. Half of the keys share a slot. Only HyperLogLog and expiry commands
// get a HyperLogLog, because its bytes differ from Redis's.
func (d *drawer) key() string {
	group := d.doc.group
	switch {
	case strings.Contains(d.doc.name, "expire") && group == "generic":
		group = d.pick(keyGroups...)
	case group == "generic", group != "hyperloglog" && d.IntN(20) == 0:
		group = d.pick(keyGroups[:len(keyGroups)-1]...)
	}
	return d.pick("", "{tag}") + group + d.number(0, 2)
}

// time draws a time to live or a deadline: short, long or passed. It is empty for other arguments.
func (d *drawer) time(name string) string {
	short := 1 + d.Int64N(shortTTL.Milliseconds())
	ms := []int64{short, short, 1e8, 2e8, -2000}[d.IntN(5)]
	switch now := time.Now().UnixMilli(); name {
	case "milliseconds", "ttl":
		return fmt.Sprint(ms)
	case "seconds":
		return fmt.Sprint(ms/1000 + 1)
	case "unix-time-milliseconds":
		return fmt.Sprint(now + ms)
	case "unix-time-seconds":
		return fmt.Sprint((now+ms)/1000 + 1)
	default:
		return ""
	}
}

// named generates an argument whose name implies its meaning, and returns "" for others.
func (d *drawer) named(name string) string {
	switch name {
	case "db", "destination-db":
		return d.pick(moveDatabases...)
	case "serialized-value":
		return d.pick(d.payloads...)
	case "field", "member", "element", "pivot", "pid", "iid":
		return d.pick("a", "b", "c", "d", "1", "2", "3")
	case "group", "groupname":
		return d.pick("g0", "g1")
	case "consumer", "consumername":
		return d.pick("c0", "c1", "c2")
	case "encoding":
		return d.pick("u4", "i8", "u16", "i64")
	case "operation":
		return d.pick("AND", "OR", "XOR", "NOT")
	case "pattern", "by-pattern", "get-pattern":
		return d.pick("nosort", "#", "string*", "hash*->a")
	case "min", "max":
		return d.pick("-inf", "+inf", "0", "2", "(3", "-", "+", "[b", "-1")
	case "min-idle-time", "count", "offset", "threshold":
		return d.number(0, 6)
	case "longitude", "latitude":
		return fmt.Sprint(10 + float64(d.IntN(100))/64)
	case "radius", "width", "height":
		return d.number(1, 300)
	}
	if d.doc.group == "stream" && (strings.HasSuffix(name, "id") || name == "start") {
		if d.doc.name == "xreadgroup" {
			return d.pick(">", ">", "0")
		}
		return d.number(0, 30) + d.pick("", "-0", "-1")
	}
	return ""
}

func (d *drawer) plain(kind string) string {
	switch {
	case kind == "integer":
		return d.number(-2, 5)
	case kind == "double":
		return d.pick("0.1", "1.5", "-2.25", "3", "1e3")
	default:
		return d.pick("1", "2", "17", "-3.5", "text", "\x00\xff", strings.Repeat("long", 30))
	}
}
