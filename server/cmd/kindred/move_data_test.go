package main

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
)

// conn connects to a node or a Redis until the end of the test.
func (n *node) conn() redis.Conn {
	n.t.Helper()
	c, err := redis.Dial("tcp", n.address(0), redis.DialReadTimeout(awaitTimeout), redis.DialWriteTimeout(awaitTimeout))
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { _ = c.Close() })
	return c
}

// must runs a command that may not fail.
func must(t *testing.T, c redis.Conn, name string, args ...any) any {
	t.Helper()
	reply, err := c.Do(name, args...)
	if err != nil {
		t.Fatalf("%s %q: %v", name, args, err)
	}
	return reply
}

// pipelined runs commands, and returns their replies with the errors among them.
func pipelined(t *testing.T, c redis.Conn, commands [][]string) []any {
	t.Helper()
	for _, words := range commands {
		if err := c.Send(words[0], redis.Args{}.AddFlat(words[1:])...); err != nil {
			t.Fatal(err)
		}
	}
	return replyList(must(t, c, ""))
}

// heldValue is a key, a hash field or a library, with the deadlines of the key and the field; -1 means none.
type heldValue struct {
	text       string
	key, field int64
	distance   float64 // the score of a member that STOREDIST has written
	// releasedDeleted are the pending entries of a stream that XNACK has released and whose messages are deleted.
	releasedDeleted string
}

// equal tolerates the rounding errors of a few trigonometric functions in distances.
func (v heldValue) equal(w heldValue) bool {
	near := math.Abs(v.distance-w.distance) <= 1e-14*w.distance
	v.distance = w.distance
	return near && v == w
}

// holdings is a server's complete dataset, read with ordinary commands and not with Kindred's RDB decoder.
type holdings map[string]heldValue

func holdingsOf(t *testing.T, c redis.Conn) holdings {
	t.Helper()
	all := holdings{}
	for _, library := range replyList(must(t, c, "FUNCTION", "LIST", "WITHCODE")) {
		about := replyMap(library)
		code := heldValue{text: replyText(about["library_code"]), key: -1, field: -1}
		all["library "+replyText(about["library_name"])] = code
	}
	for _, db := range moveDatabases {
		must(t, c, "SELECT", db)
		keys := replyTexts(must(t, c, "KEYS", "*"))
		var types, reads [][]string
		for _, key := range keys {
			types = append(types, []string{"TYPE", key})
		}
		kinds := replyTexts(pipelined(t, c, types))
		for i, key := range keys {
			reads = append(reads, valueCommand(kinds[i], key), []string{"PEXPIRETIME", key})
		}
		replies := pipelined(t, c, reads)
		for i, key := range keys {
			name, deadline := fmt.Sprintf("%s %s %s", db, key, kinds[i]), replies[2*i+1].(int64)
			switch {
			case kinds[i] == "hash":
				all.addFields(c, name, key, replyMap(replies[2*i]), deadline)
			case kinds[i] == "stream":
				text, released := streamText(replyMap(replies[2*i]))
				all[name] = heldValue{text: text, releasedDeleted: released, key: deadline, field: -1}
			case strings.Contains(key, distancesKey):
				for member, score := range replyMap(replies[2*i]) {
					distance, _ := strconv.ParseFloat(replyText(score), 64)
					all[name+" "+member] = heldValue{key: deadline, field: -1, distance: distance}
				}
			default:
				all[name] = heldValue{text: heldText(kinds[i], replies[2*i]), key: deadline, field: -1}
			}
		}
	}
	return all
}

func valueCommand(kind, key string) []string {
	if strings.Contains(key, "hyperloglog") {
		return []string{"PFCOUNT", key, key} // with a single key it would write
	}
	return map[string][]string{
		"none": {"GET", key}, "string": {"GET", key}, "hash": {"HGETALL", key}, "set": {"SMEMBERS", key},
		"list": {"LRANGE", key, "0", "-1"}, "zset": {"ZRANGE", key, "0", "-1", "WITHSCORES"},
		"stream": {"XINFO", "STREAM", key, "FULL", "COUNT", "0"},
	}[kind]
}

func (h holdings) addFields(c redis.Conn, name, key string, fields map[string]any, deadline int64) {
	names := slices.Sorted(maps.Keys(fields))
	deadlines, _ := redis.Int64s(c.Do("HPEXPIRETIME", redis.Args{key, "FIELDS", len(names)}.AddFlat(names)...))
	for i, field := range names {
		v := heldValue{text: replyText(fields[field]), key: deadline, field: -1}
		if i < len(deadlines) { // Redis 7.0 has none
			v.field = deadlines[i]
		}
		h[name+" "+field] = v
	}
}

func heldText(kind string, reply any) string {
	texts := replyTexts(reply)
	switch kind {
	case "set":
		slices.Sort(texts)
	case "zset":
		for i := 1; i < len(texts); i += 2 { // versions write scores with more or fewer digits
			score, _ := strconv.ParseFloat(texts[i], 64)
			texts[i] = fmt.Sprint(score + 0)
		}
	case "string":
		texts = []string{replyText(reply)}
	}
	return fmt.Sprintf("%q", texts)
}

// streamText leaves out what differs between a Redis and its replica: the tree, and when consumers were seen.
func streamText(stream map[string]any) (text, releasedDeleted string) {
	present := map[string]bool{}
	for _, entry := range replyList(stream["entries"]) {
		present[replyTexts(entry)[0]] = true
	}
	text = fmt.Sprintf("%q last %s added %v deleted %s",
		stream["entries"], stream["last-generated-id"], stream["entries-added"], stream["max-deleted-entry-id"])
	for _, element := range replyList(stream["groups"]) {
		g := replyMap(element)
		text += fmt.Sprintf("; group %s at %s, pending", g["name"], g["last-delivered-id"])
		for _, p := range replyList(g["pending"]) {
			if about := replyTexts(p); about[1] == "" && !present[about[0]] {
				releasedDeleted += fmt.Sprint(replyText(g["name"]), about)
			} else {
				text += fmt.Sprint(about)
			}
		}
		for _, consumer := range replyList(g["consumers"]) {
			// At a Redis replica of Kindred, the entries that XNACK has released belong to an unnamed consumer.
			if name := replyText(replyMap(consumer)["name"]); name != "" {
				text += " consumer " + name
			}
		}
	}
	return text, releasedDeleted
}

// differences compares two servers. What may have expired while they were read is left out.
func differences(t *testing.T, got, want redis.Conn) []string {
	t.Helper()
	return holdingsOf(t, got).differences(holdingsOf(t, want))
}

func (h holdings) differences(want holdings) (list []string) {
	have, should := maps.Clone(h), maps.Clone(want)
	now := time.Now().UnixMilli()
	expired := func(_ string, v heldValue) bool {
		return v.key != -1 && v.key <= now || v.field != -1 && v.field <= now
	}
	maps.DeleteFunc(have, expired)
	maps.DeleteFunc(should, expired)
	both := maps.Clone(have)
	maps.Copy(both, should)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		if !have[name].equal(should[name]) {
			list = append(list, fmt.Sprintf("%s:\n   got %+v\n  want %+v", name, have[name], should[name]))
		}
	}
	return list
}

// wantSame fails unless two servers hold the same.
func wantSame(t *testing.T, when string, got, want redis.Conn) {
	t.Helper()
	if list := differences(t, got, want); len(list) > 0 {
		t.Fatalf("%s, %d differences:\n%s", when, len(list), strings.Join(list[:min(len(list), 8)], "\n"))
	}
}
