package connection

import (
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// On port, CLIENT LIST, KILL, PAUSE, UNPAUSE and UNBLOCK cover the clients of all nodes. The receiving node checks the
// user's permissions, runs the command and forwards it. Its peers run it as if it had arrived on their cluster-port,
// where it covers one node. They use no client connection for it, so it is not subject to maxclients or to a pause.

var errNodeRequest = errors.New("malformed request about clients")

// runOnPeers runs a command on all other nodes, and waits for their replies.
func runOnPeers(r *command.Request, args [][]byte) []cluster.Answer {
	return slices.Collect(askPeers(r, args, cluster.Question{}))
}

// askPeers sends a command to all other nodes with the options of q, unless the request arrived on cluster-port.
func askPeers(r *command.Request, args [][]byte, q cluster.Question) iter.Seq[cluster.Answer] {
	if r.OnClusterPort() {
		return func(func(cluster.Answer) bool) {}
	}
	var w resp.Writer
	w.Array(len(args))
	for _, arg := range args {
		w.Bulk(arg)
	}
	q.Commands = w.Buf
	return r.Handler.Cluster.AskNodes(q)
}

// sumOverPeers runs a command on all other nodes and returns the sum of their integer replies.
func sumOverPeers(r *command.Request, args [][]byte) (sum int) {
	for _, response := range runOnPeers(r, args) {
		n, _, _ := command.Header(response.Reply) // 0 for an error
		sum += n
	}
	return sum
}

// ServeNode runs the commands that a peer sent with cluster.Node.AskNode, and returns their replies.
func (h *Sessions) ServeNode(request []byte) ([]byte, error) {
	s := &frontend.Session{Persona: frontend.Cluster, RemoteAddr: command.PeerAddress, Out: resp.Writer{Proto: 2}}
	for len(request) > 0 {
		args, rest, ok := cutCommand(request)
		if !ok {
			return nil, errNodeRequest
		}
		request = rest
		one := h.NewRequest(s, h.Table().Find(args), args, ring.Quorum{})
		r := &one
		r.Ctx = context.Background()
		switch {
		case string(args[0]) == relayed && len(args) >= 2:
			deliverRelayed(r)
		case r.Spec() != nil && administersClients(r.Spec()) && r.Spec().ArityOK(len(args)):
			r.RunLocal()
		default:
			return nil, errNodeRequest
		}
	}
	return s.Out.Buf, nil
}

func administersClients(s *command.Spec) bool {
	return s.Parent != nil && s.Parent.Name == "client" && s.Flags&command.Admin != 0
}

// cutCommand decodes the first RESP array of bulk strings in b.
func cutCommand(b []byte) (args [][]byte, rest []byte, ok bool) {
	count, rest, ok := command.Header(b)
	if !ok || b[0] != '*' || count < 1 {
		return nil, nil, false
	}
	for range count {
		size, body, ok := command.Header(rest)
		if !ok || rest[0] != '$' || size < 0 || size > len(body)-2 {
			return nil, nil, false
		}
		args, rest = append(args, body[:size]), body[size+2:]
	}
	return args, rest, true
}
