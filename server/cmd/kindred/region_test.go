package main

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

const regionSecret = "0123456789abcdef0123456789abcdef"

func inRegion(name string) []string {
	return []string{"--region", name, "--region-secret", regionSecret}
}

// twoRegions starts two linked nodes.
func twoRegions(t *testing.T, flags ...string) (eu, us *node) {
	eu = serve(t, t.TempDir(), append(inRegion("eu"), flags...)...)
	us = serve(t, "", append(inRegion("us"), flags...)...)
	eu.cli(0, "region", "place", "eu:*", "home", "eu")
	eu.cli(0, "region", "add", us.address(regionPort))
	return eu, us
}

// A running cluster becomes a region, gains another and loses it again, while a client counts.
func TestRegionsUnderLoad(t *testing.T) {
	t.Parallel()
	eu, us := threeZones(t), serve(t, t.TempDir(), inRegion("us")...)
	counter, stop := eu[1].client(), make(chan struct{})
	var load sync.WaitGroup
	load.Go(func() {
		for i := 1; !t.Failed(); i++ {
			select {
			case <-stop:
				return
			case <-time.After(5 * time.Millisecond):
				counter.want(strconv.Itoa(i), "RPUSH", "counted", "x")
			}
		}
	})
	defer load.Wait()
	defer close(stop)

	c := eu[0].client()
	wantText(t, eu[0].cli(1, "region", "add", us.address(regionPort)).err, "region and region-secret are not set")
	wantText(t, c.do("CONFIG", "SET", "region", "eu"), "needs region-secret")
	wantText(t, c.do("CONFIG", "SET", "region-secret", "short"), "at least 24")
	for _, n := range eu {
		n.client().want("OK", "CONFIG", "SET", "region", "eu", "region-secret", regionSecret)
	}
	c.config("region-secret", "")
	wantText(t, eu[0].cli(1, "region", "add", us.address(0)).err, "region-port")
	wantText(t, eu[0].cli(0, "region", "add", us.address(regionPort)).out, "eu is linked", "streaming")
	far, length := us.client(), c.do("LLEN", "counted")
	far.want("OK", "SESSION", "WAIT", c.do("SESSION", "TOKEN"), "60000")
	far.want("x", "LINDEX", "counted", "-"+length)

	us.signal(syscall.SIGSTOP)
	await(t, "it is down", func() bool { return strings.Contains(c.infoField("kindred", "region_link0"), "down") })
	wantText(t, eu[0].cli(2, "doctor").out, "the link from us is down", "a disaster here would lose")
	wantText(t, eu[0].cli(2, "region", "status").out, "down")
	_, metrics := get(t, eu[0], "/metrics")
	wantText(t, metrics, `kindred_region_link_up{remote="us"} 0`)
	us.signal(syscall.SIGCONT)

	far.want("OK", "SET", "last", "word")
	wantText(t, us.cli(0, "region", "remove", "us").out, "us is removed")
	c.want("word", "GET", "last")
	for _, n := range append(eu[:], us) {
		if n.logged(regionSecret) {
			t.Error("the secret is in the log")
		}
	}
}

func TestKeysWithAHome(t *testing.T) {
	t.Parallel()
	eu, us := twoRegions(t, "--serial-keys", "eu:lock*")
	home, far := eu.client(), us.client()
	far.want("OK", "SET", "eu:lock", "far", "NX")
	home.want("0", "SETNX", "eu:lock", "home")
	far.want("1", "EVALSHA", far.do("SCRIPT", "LOAD", "return redis.call('INCR', KEYS[1])"), "1", "eu:n")
	wantText(t, far.do("EVAL", "return redis.call('GET', 'eu:n')", "0"), "has its home in region eu")
	for _, disturbed := range []bool{true, false} {
		far.want("OK", "WATCH", "eu:n")
		if disturbed {
			home.want("2", "INCR", "eu:n")
		}
		far.want("OK", "MULTI")
		far.do("INCR", "eu:a")
		far.do("INCR", "eu:b")
		far.do("EXEC")
	}
	home.want("1", "GET", "eu:a")
	far.want("2", "EXISTS", "eu:a", "eu:b")
	far.want("0", "DBSIZE")

	blocked := func(clients string) {
		t.Helper()
		await(t, clients+" blocked", func() bool { return home.infoField("clients", "blocked_clients") == clients })
	}
	gone := us.client()
	gone.send(encode("BLPOP", "eu:jobs", "0"))
	blocked("1")
	gone.Close()
	blocked("0")
	far.send(encode("BLMOVE", "eu:jobs", "eu:active", "LEFT", "LEFT", "0"))
	blocked("1")
	home.want("1", "RPUSH", "eu:jobs", "job")
	if got, err := far.r.reply(); got != "job" {
		t.Errorf("the worker got %q, %v", got, err)
	}

	subscriber := us.client()
	subscriber.do("SUBSCRIBE", "eu:events")
	home.want("1", "PUBLISH", "eu:events", "waiting")
	far.want("1", "PUBLISH", "eu:events", "completed")
	wantText(t, subscriber.next(), "waiting")
	wantText(t, subscriber.next(), "completed")

	far.want("OK", "ACL", "SETUSER", "reader", "on", ">pw", "~*", "+eval", "+get")
	far.want("OK", "AUTH", "reader", "pw")
	far.want("2", "EVAL", "return redis.call('GET', KEYS[1])", "1", "eu:n")
	wantText(t, far.do("EVAL", "return redis.call('DEL', KEYS[1])", "1", "eu:n"), "no permissions")

	us.client().send(encode("BLPOP", "eu:jobs", "0"))
	blocked("1")
	us.stop()
	eu.stop()
}

// The replies exceed the buffers of the link, and the limit of the console's replies.
func TestLargePipelineToAHome(t *testing.T) {
	t.Parallel()
	_, us := twoRegions(t)
	noise := make([]byte, 1<<20)
	rand.Read(noise)
	far, value := us.client(), string(noise)
	get := encode("EVAL", "return redis.call('GET', KEYS[1])", "1", "eu:a")
	far.want("OK", "SET", "eu:a", value)
	far.send(strings.Repeat(get, 20) + strings.Repeat(encode("GETSET", "eu:a", value)+get, 5))
	for i := range 30 {
		if got := far.next(); got != value {
			t.Fatalf("reply %d is %.100q", i, got)
		}
	}
}

func TestEveryRegionPublishesExpiry(t *testing.T) {
	t.Parallel()
	events := []string{"--notify-keyspace-events", "ExhT"}
	eu, us := serve(t, "", append(inRegion("eu"), events...)...), threeZones(t, append(inRegion("us"), events...)...)
	eu.cli(0, "region", "add", us[0].address(regionPort))
	subscribers, c, want := []*client{eu.client(), us[1].client()}, us[2].client(), []string{}
	for _, s := range subscribers {
		s.do("PSUBSCRIBE", "*expired")
	}
	c.want("OK", "SET", "deleted", "v", "EX", "1000")
	c.want("1", "DEL", "deleted")
	for i := range 20 {
		key, hash, ttl := fmt.Sprint("k", i), fmt.Sprint("h", i), fmt.Sprint(500+15*i)
		c.want("OK", "SET", key, "v", "PX", ttl)
		c.want("2", "HSET", hash, "f", "v", "g", strings.Repeat("v", 200*i))
		c.want("[1]", "HPEXPIRE", hash, ttl, "FIELDS", "1", "f")
		want = append(want, "expired "+key, "hexpired "+hash, fmt.Sprintf("hexpired %d:%s|1:f", len(hash), hash))
	}
	slices.Sort(want)
	for i, s := range subscribers {
		var got []string
		for range want {
			s.wait()
			message, err := s.r.reply()
			if err != nil {
				t.Fatalf("region %d, after %q: %v", i, got, err)
			}
			_, event, _ := strings.Cut(strings.Trim(message, "[]"), ":")
			got = append(got, event)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("region %d: %q, want %q", i, got, want)
		}
	}
}

func TestRenamedCommandsReachTheirHome(t *testing.T) {
	t.Parallel()
	_, us := twoRegions(t, "--rename-command", "EVAL", "run", "--rename-command", "INCR", "add")
	far := us.client()
	far.want("1", "run", "return redis.call('add', KEYS[1])", "1", "eu:n")
	wantText(t, far.do("run", "return redis.call('incr', KEYS[1])", "1", "eu:n"), "Unknown Redis command")
	far.want("OK", "MULTI")
	far.want("QUEUED", "add", "eu:n")
	far.want("QUEUED", "add", "eu:other")
	far.want("[2 1]", "EXEC")
}

func TestAHomeRunsNoScriptsIfItHasDisabledThem(t *testing.T) {
	t.Parallel()
	eu := serve(t, t.TempDir(), append(inRegion("eu"), "--rename-command", "EVAL", "")...)
	us := serve(t, "", inRegion("us")...)
	eu.cli(0, "region", "place", "eu:*", "home", "eu")
	eu.cli(0, "region", "add", us.address(regionPort))
	wantText(t, us.client().do("EVAL", "return 1", "1", "eu:n"), "unknown command")
}

// The far node is frozen while the home pops for it, so that it finds CLIENT UNBLOCK and the element together.
func TestUnblockLosesNothingOnItsWayFromAHome(t *testing.T) {
	t.Parallel()
	eu, us := twoRegions(t)
	home, worker, admin := eu.client(), us.client(), us.client()
	id := worker.do("CLIENT", "ID")
	block := func(args ...string) {
		worker.send(encode(args...))
		await(t, "it is blocked", func() bool { return home.infoField("clients", "blocked_clients") == "1" })
	}
	for range 20 {
		block("BLPOP", "eu:jobs", "0")
		us.signal(syscall.SIGSTOP)
		admin.send(encode("CLIENT", "UNBLOCK", id, "ERROR"))
		home.want("1", "RPUSH", "eu:jobs", "job")
		us.signal(syscall.SIGCONT)
		admin.next()
		if got := worker.next(); got != "[eu:jobs job]" && home.do("LPOP", "eu:jobs") != "job" {
			t.Fatalf("the job is lost, and the worker got %q", got)
		}
	}
	for _, wait := range []string{"BLPOP eu:jobs 0", "XREAD BLOCK 0 STREAMS eu:s $"} {
		block(strings.Fields(wait)...)
		admin.want("1", "CLIENT", "UNBLOCK", id, "ERROR")
		wantText(t, worker.next(), "UNBLOCKED")
		block(strings.Fields(wait)...)
		admin.want("1", "CLIENT", "UNBLOCK", id)
		if got := worker.next(); got != worker.do("LPOP", "eu:jobs", "1") {
			t.Errorf("%s: %q, want null", wait, got)
		}
	}
	if home.infoField("clients", "blocked_clients") != "0" {
		t.Error("the home still has a blocked client")
	}
}

func TestBlockingOnKeysOfTwoHomes(t *testing.T) {
	t.Parallel()
	_, us := twoRegions(t)
	us.cli(0, "region", "place", "us:*", "home", "us")
	worker, other := us.client(), us.client()
	for _, row := range [][3]string{
		{"BLMPOP 0 2 us:q eu:q LEFT COUNT 2", "RPUSH eu:q a b", "[eu:q [a b]]"},
		{"BZPOPMIN eu:z us:z 0", "ZADD eu:z 1 a", "[eu:z a 1]"},
		{"BLPOP eu:q us:q 0", "RPUSH us:q a", "[us:q a]"},
		{"XREAD BLOCK 0 STREAMS us:s eu:s $ $", "XADD eu:s 1-1 f v", "[[eu:s [[1-1 [f v]]]]]"},
	} {
		worker.send(encode(strings.Fields(row[0])...))
		await(t, "it is blocked", func() bool { return other.infoField("clients", "blocked_clients") == "1" })
		other.do(strings.Fields(row[1])...)
		if got := worker.next(); got != row[2] {
			t.Errorf("%s: %q, want %q", row[0], got, row[2])
		}
	}
}
