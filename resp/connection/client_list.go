package connection

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// CLIENT LIST [filter ...] → a line for each client, oldest first
func clientList(r *command.Request) {
	var filter frontend.Filter
	if !clientFilters(r, &filter) {
		return
	}
	r.NoteRunning()
	var lines []string
	for _, s := range r.Handler.Clients.Clients(filter) {
		lines = append(lines, s.Info()+"\n")
	}
	for response := range askPeers(r, r.Args, cluster.Question{SkipsUnresponsive: true}) {
		text, _, _ := command.BulkOf(response.Reply)
		lines = slices.AppendSeq(lines, strings.Lines(string(text)))
	}
	slices.SortFunc(lines, compareIDs)
	r.Reply.Verbatim("txt", strings.Join(lines, ""))
}

// compareIDs orders lines that begin with "id=NUMBER ".
func compareIDs(a, b string) int {
	return cmp.Or(cmp.Compare(strings.IndexByte(a, ' '), strings.IndexByte(b, ' ')), strings.Compare(a, b))
}

// CLIENT KILL ip:port → OK, and CLIENT KILL filter ... → how many connections were closed
func clientKill(r *command.Request) {
	if len(r.Args) == 3 {
		killAddress(r)
		return
	}
	filter := frontend.Filter{Skip: r.Session}
	if clientFilters(r, &filter) {
		r.Reply.Int(int64(sumOverPeers(r, r.Args) + r.Handler.Clients.Kill(filter, r.Session)))
	}
}

func killAddress(r *command.Request) {
	address := r.Args[2]
	killed := r.Handler.Clients.Kill(frontend.Filter{Addr: string(address), None: len(address) == 0}, r.Session)
	if killed == 0 {
		killed = sumOverPeers(r, [][]byte{r.Args[0], r.Args[1], []byte("addr"), address})
	}
	if killed == 0 {
		r.Fail("ERR No such client")
		return
	}
	r.OK()
}
