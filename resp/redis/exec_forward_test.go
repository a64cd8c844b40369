package redis

import (
	"strings"
	"testing"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
)

// The node that lost its reply may have committed the transaction.
func TestAForwardedExecIsRepeatedOnlyIfItReads(t *testing.T) {
	for commands, want := range map[string]int{
		"incr a; incr b": 1, "get a; eval return(1) 1 b": 1, "get a; publish c m; get b": 1, "get a; get b": 2,
	} {
		n := newKeyspace(t, func(o *command.Options) { o.DiskFull = func() bool { return true } })
		sent := 0
		n.cluster.forwarded = func(_, _, _ string) (string, error) {
			sent++
			return "", cluster.ErrNoQuorum
		}
		s := n.session()
		n.run(s, strings.Split("multi; "+commands, "; ")...)
		if got := n.run(s, "exec"); sent != want || strings.HasPrefix(got, "-NOQUORUM") != (want == 1) {
			t.Errorf("%s: %q after it was sent %d times, want %d", commands, got, sent, want)
		}
	}
}
