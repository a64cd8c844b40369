package main

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// TestStoresOfEarlierVersions opens a store of each format that a released version has written, as a killed node left
// it: with tables and a log. testdata/stores has one for each format, by its number.
func TestStoresOfEarlierVersions(t *testing.T) {
	t.Parallel()
	stores, err := filepath.Glob("testdata/stores/*.tgz")
	if err != nil || len(stores) == 0 {
		t.Fatal("stores are missing", stores, err)
	}
	for _, store := range stores {
		t.Run(filepath.Base(store), func(t *testing.T) {
			checkStore(serve(t, unpackStore(t, store)).client(), store)
		})
		t.Run(filepath.Base(store)+" killed while starting", func(t *testing.T) {
			dir, port := unpackStore(t, store), freePort(t)
			n := launch(t, port, "", "--port", strconv.Itoa(port), "--dir", dir)
			await(t, "the conversion begins", func() bool { return n.logged("converting") || n.logged("ready for") })
			n.kill()
			checkStore(serve(t, dir).client(), store)
		})
	}
}

func unpackStore(t *testing.T, store string) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("tar", "-C", dir, "-xzf", store).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return dir
}

// checkStore checks the keys of an archive in testdata/stores.
func checkStore(c *client, store string) {
	number, variant, _ := strings.Cut(strings.TrimSuffix(filepath.Base(store), ".tgz"), "-")
	format, _ := strconv.Atoi(number)
	for _, is := range []struct{ reply, command string }{
		{"11", "DBSIZE"},
		{"hello", "GET greeting"},
		{"(nil)", "GET gone"},
		{"42", "GET count"},
		{"1", "GETBIT bits 100"},
		{"3", "PFCOUNT visitors"},
		{"300", "HLEN fields"},
		{"changed", "HGET fields f7"},
		{"value-300", "HGET fields f300"},
		{"0", "ZRANK scores m300"},
		{"299", "ZRANK scores m299"},
		{"2", "LLEN queue"},
		{"b", "LINDEX queue 0"},
		{"1", "SISMEMBER colours green"},
		{"2", "XLEN events"},
		{"3-1", "XADD events 3-1 kind more"},
		{"4102444800", "EXPIRETIME expires"},
		{"1500000", "STRLEN long"},
		{"43", "INCR count"},
	} {
		c.want(is.reply, strings.Fields(is.command)...)
	}
	if format != 1 { // strings in blocks
		c.want("1", "GETBIT", "bits", "1000000")
		c.want("changed", "GETRANGE", "long", "700000", "700006")
	}
	if format >= 5 { // insertion order, and an entry that XNACK has released
		c.want("[red green zinc amber]", "SMEMBERS", "colours")
		c.want("0", "XACK", "events", "g", "1-1")
		c.want("1", "XACK", "events", "g", "2-1")
	}
	if variant == "pending" || format >= 9 {
		checkPending(c)
	}
	if variant == "small" || format >= 10 {
		checkSmallCollections(c)
	}
	if format >= 11 { // the log has patches of this hash
		c.want("OK", "SELECT", "7")
		c.want("[20 (nil) value-30]", "HMGET", "patched", "count", "f1", "f30")
	}
	if format >= 12 { // the log adds 300 members to a saved sorted set of 3,000, and removes 100
		c.want("OK", "SELECT", "8")
		c.want("3199", "ZRANK", "marked", "m2999")
		c.want("[m1499 n1500 m1501]", "ZRANGE", "marked", "1599", "1601")
	}
	c.want("OK", "SELECT", "3")
	c.want("x", "GET", "elsewhere")
}

// checkPending mixes new pending entries with stored ones, which before format 9 have no index.
func checkPending(c *client) {
	for _, is := range []struct{ reply, command string }{
		{"OK", "SELECT 5"},
		{"[150 1-0 150-0 [[a 100] [b 50]]]", "XPENDING jobs g"},
		{"[[jobs [[151-0 [f v]]]]]", "XREADGROUP GROUP g c COUNT 1 STREAMS jobs >"},
		{"[[jobs [[101-0 [f v]]]]]", "XREADGROUP GROUP g b COUNT 1 STREAMS jobs 0"},
		{"[7-0]", "XCLAIM jobs g c 0 7 JUSTID"},
		{"99", "XGROUP DELCONSUMER jobs g a"},
		{"[52 7-0 151-0 [[b 50] [c 2]]]", "XPENDING jobs g"},
		{"50", "XGROUP DELCONSUMER jobs g b"},
		{"[2 7-0 151-0 [[c 2]]]", "XPENDING jobs g"},
	} {
		c.want(is.reply, strings.Fields(is.command)...)
	}
}

// checkSmallCollections reads and changes collections of twelve elements, which before format 10 have no page.
func checkSmallCollections(c *client) {
	for _, is := range []struct{ reply, command string }{
		{"OK", "SELECT 6"},
		{"[l k j i h g f e d c b a]", "HKEYS hash"},
		{"[4102444800]", "HEXPIRETIME hash FIELDS 1 c"},
		{"13", "HINCRBY hash a 1"},
		{"1", "HDEL hash k"},
		{"[1 3 4 5 6 7 8 9 10 11 13]", "HVALS hash"},
		{"[j i h]", "ZRANGE scores 2 4"},
		{"0", "ZADD scores 0 h"},
		{"[h l k]", "ZRANGE scores 0 2"},
		{"l", "LMOVE list list LEFT RIGHT"},
		{"[k j i h g f e d c b a l]", "LRANGE list 0 -1"},
		{"1", "SADD set z"},
		{"[l k j i h g f e d c b a z]", "SMEMBERS set"},
	} {
		c.want(is.reply, strings.Fields(is.command)...)
	}
}
