package main

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// jobMovers are the ways to move a job from the list "jobs" to the list "active", which is in another slot. fill makes
// memory run out. The result is the last reply.
var jobMovers = map[string]func(c *client, job string, fill func()) string{
	"MULTI": func(c *client, job string, fill func()) string {
		fill()
		return moveInMulti(c, job, func() {})
	},
	"MULTI that was queued before": moveInMulti,
	"script":                       moveInScript(""),
	"script with flags":            moveInScript("#!lua\n"),
}

func moveInMulti(c *client, job string, beforeExec func()) string {
	c.want("OK", "MULTI")
	c.do("LPOP", "jobs")
	c.do("RPUSH", "active", job)
	beforeExec()
	return c.do("EXEC")
}

func moveInScript(head string) func(*client, string, func()) string {
	const script = "return redis.call('RPUSH', KEYS[2], redis.call('LPOP', KEYS[1]))"
	return func(c *client, _ string, fill func()) string {
		fill()
		return c.do("EVAL", head+script, "2", "jobs", "active")
	}
}

// Whichever nodes are at maxmemory, and whichever gets the command, a job either moves or stays where it was.
func TestNoJobIsLostAtMaxmemory(t *testing.T) {
	t.Parallel()
	a := serve(t, "")
	nodes := []*node{a, serve(t, "", joining(a)...), serve(t, "", joining(a)...)}
	awaitMembers(t, nodes...)
	var admins, clients []*client
	for _, n := range nodes {
		admins, clients = append(admins, n.client()), append(clients, n.client())
	}
	jobs := make([]string, 100)
	for i := range jobs {
		jobs[i] = fmt.Sprint("job", i)
	}
	admins[0].want("100", append([]string{"RPUSH", "jobs"}, jobs...)...)
	for i := range 20 {
		admins[0].want("OK", "QUORUM", "W", "3", "--", "SET", strconv.Itoa(i), strings.Repeat("x", 100<<10))
	}
	moved := 0
	for _, full := range [][]int{{0, 1, 2}, {0}, {1}, {2}, {0, 1}, {1, 2}, {}} {
		limit := func(to string) {
			for _, i := range full {
				admins[i].want("OK", "CONFIG", "SET", "maxmemory", to)
			}
		}
		for name, move := range jobMovers {
			for i, c := range clients {
				reply := move(c, jobs[moved], func() { limit("1mb") })
				what := fmt.Sprintf("%s through node %d, nodes %v full: %q", name, i, full, reply)
				refused := strings.HasPrefix(reply, "-")
				switch {
				case !refused:
					moved++
				case !strings.Contains(reply, "OOM") && !strings.HasPrefix(reply, "-EXECABORT"):
					t.Errorf("%s: neither done nor refused", what)
				}
				// A script without flags has written by LPOP, so it may go on.
				if len(full) == 0 && refused || len(full) == len(nodes) && refused == (name == "script") {
					t.Errorf("%s: unlike Redis", what)
				}
				wantJobs(t, what, admins, jobs, moved)
				limit("0")
			}
		}
	}
}

// wantJobs checks that all nodes show the first jobs as active, and the rest as waiting.
func wantJobs(t *testing.T, what string, clients []*client, jobs []string, moved int) {
	t.Helper()
	for _, c := range clients {
		got := c.do("LRANGE", "active", "0", "-1") + c.do("LRANGE", "jobs", "0", "-1")
		if want := fmt.Sprint(jobs[:moved]) + fmt.Sprint(jobs[moved:]); got != want {
			t.Fatalf("%s: active and waiting jobs are %s, want %d active", what, got, moved)
		}
	}
}
