package main

import (
	"slices"
	"strings"
	"testing"
)

// pipelineOf encodes commands that are separated by semicolons.
func pipelineOf(line string) (encoded string, commands int) {
	for command := range strings.SplitSeq(line, ";") {
		encoded, commands = encoded+encode(strings.Fields(command)...), commands+1
	}
	return encoded, commands
}

// lastReplyTo sends such commands together, and returns the last reply.
func (c *client) lastReplyTo(line string) (reply string) {
	encoded, commands := pipelineOf(line)
	c.send(encoded)
	for range commands {
		reply = c.next()
	}
	return reply
}

func TestAHomeHoldsTheWritesOfOtherRegions(t *testing.T) {
	t.Parallel()
	eu, us := twoRegions(t)
	home, far, reader := eu.client(), us.client(), us.client()
	for _, line := range []string{"SET eu:a 1", "MULTI; SET eu:a 1; EXEC", "MSET eu:a 1 eu:b 1"} {
		home.want("OK", "SET", "eu:a", "0")
		home.want("OK", "CONFIG", "SET", "min-replicas-to-write", "1")
		if got := far.lastReplyTo(line); !strings.Contains(got, "NOREPLICAS") {
			t.Errorf("%s without replicas: %s", line, got)
		}
		reader.want("0", "GET", "eu:a")
		home.want("OK", "CONFIG", "SET", "min-replicas-to-write", "0")

		home.want("OK", "CLIENT", "PAUSE", "600000", "WRITE")
		encoded, commands := pipelineOf(line)
		far.send(encoded)
		for range 20 { // each of these round trips gives the write time to arrive
			reader.want("0", "GET", "eu:a")
		}
		home.want("OK", "CLIENT", "UNPAUSE")
		for range commands {
			far.next()
		}
		reader.want("1", "GET", "eu:a")
	}
}

func TestMonitorShowsCommandsInTheRegionOfTheirClient(t *testing.T) {
	t.Parallel()
	eu, us := twoRegions(t)
	home, far, atHome, atOrigin := eu.client(), us.client(), eu.client(), us.client()
	atHome.want("OK", "MONITOR")
	atOrigin.want("OK", "MONITOR")
	const ran = "SET eu:a x; EVAL return 1 eu:a; MSET eu:a x eu:b 1; MULTI; INCR eu:a; INCR eu:b; EXEC; " +
		"WATCH eu:a; MULTI; GET eu:a; GET eu:b; EXEC; BLPOP eu:l 0.01; WATCH eu:a; DEL eu:a; MULTI; "
	far.lastReplyTo(ran + "DECR eu:a; DECR eu:b; EXEC; ECHO end")
	home.do("ECHO", "end")
	for monitor, want := range map[*client]string{atOrigin: ran + "EXEC; ECHO end", atHome: "ECHO end"} {
		var shown []string
		for !slices.Contains(shown, "ECHO end") {
			_, command, _ := strings.Cut(monitor.next(), "] ")
			shown = append(shown, strings.ReplaceAll(command, `"`, ""))
		}
		if got := strings.Join(shown, "; "); got != want {
			t.Errorf("MONITOR shows\n%s, want\n%s", got, want)
		}
	}
	wantText(t, far.infoField("commandstats", "cmdstat_incr"), "calls=2,", "failed_calls=1")
	if got := home.do("INFO", "commandstats", "errorstats"); strings.Contains(got, "cmdstat_incr") ||
		strings.Contains(got, "cmdstat_quit") || strings.Contains(got, "errorstat_ERR") {
		t.Errorf("the home counts %s", got)
	}
}
