package redis

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/resp/command"
)

// A script runs again if it finds undeclared keys, is slow, or was part of a batch that has failed.
func TestDenialsInScriptsCountOncePerCall(t *testing.T) {
	const (
		denied = "eval 'redis.pcall([[get]], [[a]]) "
		slow   = "for i = 1, 3e6 do end "
		incr   = "redis.call([[incr]], [[b]])"
	)
	for lines, want := range map[string]int{
		denied + incr + "' 1 b":                                    1,
		denied + incr + "' 0":                                      1,
		denied + incr + " error([[x]])' 0":                         1,
		denied + slow + incr + "' 1 b":                             1,
		denied + "redis.pcall([[get]], [[a]]) " + incr + "' 0":     2,
		"multi;" + denied + incr + "' 0;exec":                      1,
		"multi;" + denied + slow + incr + "' 0;exec":               1,
		denied + incr + "' 0;" + denied + incr + "' 0":             2,
		denied + incr + "' 1 b;" + denied + slow + incr + "' 1 b":  2,
		denied + "' 1 b;" + denied + "redis.call([[dbsize]])' 1 b": 2,
		denied + "redis.call([[incr]], [[b]] .. math.random())' 0": 1,
	} {
		n := newKeyspace(t)
		s := n.session()
		n.run(s, "acl setuser bob on nopass +@all ~b*", "auth bob x")
		n.run(s, strings.Split(lines, ";")...)
		log := fmt.Sprint(n.reply(t, s, batchOf("acl log")))
		if !strings.Contains(log, fmt.Sprint("count ", want, " ")) {
			t.Errorf("%s: %.40s, want a count of %d", lines, log, want)
		}
	}
}

func TestDenialsOfAKilledScriptAreLogged(t *testing.T) {
	lines, log := io.Pipe()
	n := newKeyspace(t, func(o *command.Options) { o.Logger = slog.New(slog.NewTextHandler(log, nil)) })
	s, admin := n.session(), n.session()
	n.run(s, "acl setuser bob on nopass +@all ~b*", "auth bob x")
	ended := make(chan string)
	go func() { ended <- n.run(s, "eval 'redis.pcall([[get]], [[a]]) redis.log(3, 1) while true do end' 1 b") }()
	said := bufio.NewScanner(lines)
	said.Scan()
	said.Scan() // of the run without locks
	lines.Close()
	n.expect(t, admin, "script kill", "OK")
	<-ended
	if log := fmt.Sprint(n.reply(t, admin, batchOf("acl log"))); !strings.Contains(log, "count 1 ") {
		t.Errorf("the log is %.40s", log)
	}
}
