package eval

import (
	"bytes"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/script"
	"github.com/kindredkv/kindred/resp/transaction"
)

// A script that EVAL has run only once is cached on that node alone, because some applications never send the same text
// twice and shared entries are kept indefinitely. A node that does not know a SHA1 requests the source from its peers.

const (
	// peerScript is the command that requests a script from a peer.
	peerScript = "kindred.script"
	shaLength  = 40
)

func peerScriptSpec() command.Spec {
	return command.Spec{
		Name: peerScript, Arity: 2, Flags: command.NoScript | command.Loading | command.Stale | command.Fast |
			command.NoAuth | command.SkipMonitor, Since: command.Kindred,
		Category: command.CatScripting, Group: "scripting", Complexity: "O(1)", Local: serveScriptToPeer,
		Summary: "Internal to EVALSHA on another node: returns a script that this node has cached.",
	}
}

// kindred.script sha1
func serveScriptToPeer(r *command.Request) {
	if r.Session.RemoteAddr != command.PeerAddress {
		r.Fail("ERR only other nodes may send this command")
		return
	}
	if s := Of(r.Handler).scripts.find(r.Args[1]); s != nil {
		r.Reply.BulkString(s.Text)
		return
	}
	r.Reply.Null()
}

// findScript returns the script with the given SHA1, or nil if no node has it. It may block, so only MayWait handlers
// may call it.
func findScript(r *command.Request, sha []byte) *script.Script {
	h := Of(r.Handler)
	if s := h.scripts.find(sha); s != nil || len(sha) != shaLength || h.Cluster.Standalone() {
		return s
	}
	name, user := string(bytes.ToLower(sha)), r.Session.User
	transaction.FetchOnce(r, "script "+name, func() { h.pullScript(name, user) })
	return h.scripts.find(sha)
}

// pullScript requests a script from all responsive peers, and caches the first response that matches the SHA1.
func (h *Scripts) pullScript(sha, user string) {
	var request resp.Writer
	command.WriteStrings(&command.Request{Reply: &request}, []string{peerScript, sha})
	question := cluster.Question{Commands: request.Buf, User: user, SkipsUnresponsive: true}
	flushes := h.scripts.flushes.Load()
	for answer := range h.Cluster.AskNodes(question) {
		text, _, _ := command.BulkOf(answer.Reply)
		if text == nil || script.SHA(string(text)) != sha {
			continue
		}
		if s, err := script.Compile(string(text)); err == nil {
			h.scripts.insertUnlessFlushed(s, flushes)
		}
		return
	}
}
