package redis

import (
	"slices"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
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

// forwardingPair returns a node with a full disk, and the node to which it forwards. earlier removes the internal
// commands that earlier releases lack.
func forwardingPair(t *testing.T, earlier bool) (full, peer *node, sessions *[]*frontend.Session) {
	full = newKeyspace(t, func(o *command.Options) { o.DiskFull = func() bool { return true } })
	peer = newKeyspace(t, func(o *command.Options) {
		o.Table = command.NewTable(slices.DeleteFunc(families(), func(s command.Spec) bool {
			return earlier && (s.Fallback != nil || s.Name == "kindred.attempt")
		}))
	})
	sessions = new([]*frontend.Session)
	full.cluster.forwarded = func(_, _, commands string) (string, error) {
		s := peer.session()
		s.RemoteAddr, *sessions = command.PeerAddress, append(*sessions, s)
		var batch [][][]byte
		for rest := []byte(commands); len(rest) > 0; {
			var n int
			n, rest, _ = command.Header(rest)
			args := make([][]byte, n)
			for i := range args {
				args[i], rest, _ = command.BulkOf(rest)
			}
			batch = append(batch, args)
		}
		return peer.serve(s, batch), nil
	}
	return full, peer, sessions
}

func TestForwardedAttemptsOfBlockingCommands(t *testing.T) {
	for _, earlier := range []bool{false, true} {
		full, peer, sessions := forwardingPair(t, earlier)
		peer.run(peer.session(), "rpush k a b", "expire k 100")
		full.expect(t, full.session(), "client no-touch on", "OK",
			"blmpop 0 2 serial k left", "[k [a]]", "blmove k other left left 0", "b")
		for _, s := range *sessions {
			if !s.NoTouch {
				t.Error("CLIENT NO-TOUCH is not forwarded")
			}
		}
	}
}

func TestAForwardedAttemptIsChecked(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.run(s, "rpush k a", "acl setuser default -blpop")
	for _, row := range [][3]string{
		{s.RemoteAddr, "0 brpop k 0", "-CLUSTERDOWN"}, {command.PeerAddress, "0 blpop k 0", "-NOPERM"},
		{command.PeerAddress, "1 brpop k 0", "-ERR"}, {command.PeerAddress, "-1 brpop k 0", "-ERR"},
		{command.PeerAddress, "0 brpop k", "-ERR"}, {command.PeerAddress, "0 del k", "-ERR"},
		{command.PeerAddress, "0 nothing k", "-ERR"}, {command.PeerAddress, "0 brpop k 0", "*2"},
	} {
		s.RemoteAddr = row[0]
		if got := n.run(s, "kindred.attempt "+row[1]); !strings.HasPrefix(got, row[2]) {
			t.Errorf("%q: %q", row, got)
		}
	}
}

// The region's request can reach another node than the one at which its command is blocked.
func TestUnblockOfAForwardedWaitAsksTheOtherNodes(t *testing.T) {
	n := newKeyspace(t)
	n.cluster.status = cluster.Status{Nodes: []cluster.NodeStatus{{ID: "self"}, {ID: "other", Alive: true}}}
	n.cluster.forwarded = func(_, _, commands string) (string, error) {
		if strings.HasSuffix(commands, "$5\r\nthere\r\n$5\r\nlocal\r\n") {
			return "+OK\r\n:1\r\n", nil
		}
		return "+OK\r\n:0\r\n", nil
	}
	s := n.session()
	if got := n.run(s, "kindred.unblock there"); !strings.HasPrefix(got, "-") {
		t.Errorf("a client gets %q", got)
	}
	s.RemoteAddr = command.PeerAddress
	n.expect(t, s, "kindred.unblock there", "1", "kindred.unblock nowhere", "0", "kindred.unblock there local", "0")
}

// The rules are those of the client's node, whatever the other one has configured.
func TestForwardedTransactionsKeepTheRulesOfClusterPort(t *testing.T) {
	for _, lines := range []string{
		`eval 'return redis.pcall("mget", "a", "b")' 0`,
		"eval '#!lua\n" + `return redis.pcall("get", "b")' 1 a`,
		"eval '#!lua flags=no-cluster\nreturn 1' 1 a",
		`eval 'return redis.pcall("select", 1)' 1 a`,
		`eval 'return redis.pcall("select", 2)' 1 a`,
		`eval 'return redis.pcall("swapdb", 0, 1)' 1 a`,
		`eval 'return redis.pcall("cluster", "keyslot", "a")' 1 a`,
		`eval 'return redis.pcall("info", "cluster")' 1 a`,
		"multi|set a 1|select 1|set a 2|exec",
		"multi|set a 1|move a 1|copy a a db 2|exec",
	} {
		for _, c := range []struct {
			persona   frontend.Persona
			oneSlot   bool
			databases int
		}{{frontend.Cluster, true, 1}, {frontend.Cluster, false, 2}, {frontend.Single, true, 1}} {
			full, peer, sessions := forwardingPair(t, false)
			peer.settings.OneSlot = !c.oneSlot
			var replies [2]string
			for i, n := range []*node{full, newKeyspace(t)} {
				s := n.session()
				s.Persona, n.settings.OneSlot, n.settings.ClusterDatabases = c.persona, c.oneSlot, c.databases
				replies[i] = n.run(s, strings.Split(lines, "|")...)
			}
			if replies[0] != replies[1] || len(*sessions) != 1 {
				t.Errorf("%+v, %q: %q in %d forwards, want %q", c, lines, replies[0], len(*sessions), replies[1])
			}
		}
	}
}
