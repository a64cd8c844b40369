package command

import (
	"bytes"
	"time"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/script"
)

// A script that EVAL has run once is only in the cache of that node: some programs never send the same text twice, and
// shared settings are kept for good. A node that does not know a hash asks the other nodes for its text.

const (
	// peerScript is the command by which it asks.
	peerScript = "kindred.script"
	// peerScriptTimeout is how long it waits for a node.
	peerScriptTimeout = time.Second
	shaLength         = 40
)

func peerScriptSpec() Spec {
	return Spec{
		Name: peerScript, Arity: 2, Flags: NoScript | Loading | Stale | Fast | NoAuth | SkipMonitor, Since: Kindred,
		Category: CatScripting, Group: "scripting", Complexity: "O(1)", Local: showToPeer,
		Summary: "A step of EVALSHA at another node: returns a script that this node has cached.",
	}
}

// kindred.script sha1
func showToPeer(r *Request) {
	if r.Session.RemoteAddr != PeerAddress {
		r.Fail("ERR only other nodes may send this command")
		return
	}
	if s := r.Handler.scripts.find(r.Args[1]); s != nil {
		r.Reply.BulkString(s.Text)
		return
	}
	r.Reply.Null()
}

// looksUpScripts reports whether a command only asks about scripts by their hashes.
func (s *Spec) looksUpScripts() bool {
	return s.fullName == "script|exists" || s.fullName == "script|show"
}

// findScript returns the script of a hash, nil when no node has it. Only MayWait may call it.
func (r *Request) findScript(sha []byte) *script.Script {
	h := r.Handler
	if s := h.scripts.find(sha); s != nil || len(sha) != shaLength || h.Cluster.Sole() {
		return s
	}
	name, user := string(bytes.ToLower(sha)), r.Session.User
	if r.Step == nil {
		h.pullScript(name, user)
	} else {
		r.Step.answerTo("script "+name, func(*Step) answer {
			h.pullScript(name, user)
			return answer{}
		})
	}
	return h.scripts.find(sha)
}

// pullScript asks all live nodes for a script at once, and caches the first that has the hash.
func (h *Handler) pullScript(sha, user string) {
	var ask resp.Writer
	writeNames(&ask, []string{peerScript, sha})
	status, flushes := h.Cluster.Status(), h.scripts.flushes.Load()
	replies, asked := make(chan []byte, len(status.Nodes)), 0
	for i, node := range status.Nodes {
		if i == status.Self || !node.Alive {
			continue
		}
		asked++
		go func() {
			reply, _ := h.Cluster.Errand(node.ID, user, ask.Buf, peerScriptTimeout) // an error counts as a miss
			replies <- reply
		}()
	}
	for range asked {
		text, _, _ := BulkOf(<-replies)
		if text == nil || script.SHA(string(text)) != sha {
			continue
		}
		if s, err := script.Compile(string(text)); err == nil {
			h.scripts.keepUnlessFlushed(s, flushes)
		}
		return
	}
}
