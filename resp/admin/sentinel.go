package admin

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/resp/command"
)

// To a Sentinel client every node is a Sentinel, and one of them is the master: see sentinel_master.go. There are no
// replicas, since clients check that a replica's ROLE says so, and every node answers as a master.

const errNoMaster = "ERR No such master with that name"

func sentinelSpec() command.Spec {
	row := func(name string, arity int, usage, summary string, run func(*command.Request)) command.Spec {
		return command.Spec{
			Name: name, Arity: arity, Usage: usage, Summary: summary, MayWait: run,
			Flags: command.NoScript | command.Loading | command.Stale, Category: command.CatConnection,
			Group: "sentinel", Since: command.Kindred, Complexity: "O(N) where N is the number of nodes",
		}
	}
	named := func(name, summary string, run func(*command.Request)) command.Spec {
		return row(name, 3, "<master-name>", summary, func(r *command.Request) {
			if !knowsMaster(r) {
				r.Fail(errNoMaster)
				return
			}
			run(r)
		})
	}
	refuse := func(r *command.Request) {
		r.Fail("ERR a node monitors only its own cluster: the directive sentinel-master-name says by which names")
	}
	const (
		address = "Returns the address of the node that Sentinel clients are to use."
		master  = "Describes that node as a master."
		masters = "Describes that node as a master, once for each name."
		none    = "Returns nothing: every node is a master."
		refused = "Not supported. The error names the alternative."
	)
	set := row("set", -5, "<master-name> (<option> <value>) ...", refused, refuse)
	set.Secrets = command.SecretsFrom(3)
	return command.Spec{
		Name: "sentinel", Arity: -2, Group: "sentinel", Since: command.Kindred,
		Complexity: "Depends on subcommand.",
		Summary:    "A container for the commands of Sentinel clients.",
		Subcommands: []command.Spec{
			row("get-master-addr-by-name", 3, "<master-name>", address, sentinelMasterAddress),
			row("get-primary-addr-by-name", 3, "<master-name>", address, sentinelMasterAddress),
			named("master", master, sentinelOneMaster), named("primary", master, sentinelOneMaster),
			row("masters", 2, "", masters, sentinelMasters), row("primaries", 2, "", masters, sentinelMasters),
			named("replicas", none, emptyArray), named("slaves", none, emptyArray),
			named("sentinels", "Describes the other nodes as Sentinels.", sentinelSentinels),
			row("myid", 2, "", "Returns the id of this node.", clusterMyID),
			named("ckquorum", "Reports whether this node reaches enough others to serve.", sentinelCheckQuorum),
			named("failover", "Not supported: failover between nodes is automatic.", func(r *command.Request) {
				r.Fail("NOGOODSLAVE No suitable replica to promote")
			}),
			row("reset", 3, "<pattern>", "Returns how many names match. There is nothing to reset.", sentinelReset),
			row("pending-scripts", 2, "", "Returns nothing: a node runs no notification scripts.", emptyArray),
			row("monitor", 6, "<name> <ip> <port> <quorum>", refused, refuse),
			row("remove", 3, "<master-name>", refused, refuse),
			set,
			command.HelpSpec(command.Kindred, "sentinel", command.CatConnection),
		},
	}
}

// knowsMaster reports whether argument 2 is a name of the cluster.
func knowsMaster(r *command.Request) bool {
	return slices.Contains(r.Settings().MasterNames, string(r.Args[2]))
}

// SENTINEL GET-MASTER-ADDR-BY-NAME name → [host, port], or null if no node is likely to serve
func sentinelMasterAddress(r *command.Request) {
	status := r.Handler.Cluster.Status()
	master, up := sentinelMaster(r.Handler, &status)
	if (!up && master.ID == status.Nodes[status.Self].ID) || !knowsMaster(r) {
		r.Reply.NullArray()
		return
	}
	noteSentinelClient(r)
	host, port := sentinelAddress(master, r.Session)
	command.WriteStrings(r, []string{host, port})
}

// SENTINEL MASTER name
func sentinelOneMaster(r *command.Request) {
	status := r.Handler.Cluster.Status()
	describeMaster(r, &status, string(r.Args[2]))
}

// SENTINEL MASTERS
func sentinelMasters(r *command.Request) {
	status, names := r.Handler.Cluster.Status(), r.Settings().MasterNames
	r.Reply.Array(len(names))
	for _, name := range names {
		describeMaster(r, &status, name)
	}
}

func describeMaster(r *command.Request, s *cluster.Status, name string) {
	noteSentinelClient(r)
	master, up := sentinelMaster(r.Handler, s)
	writePairs(r.Reply, append(instanceFields(r, master, name, "master", up),
		"info-refresh", "0", "role-reported", "master", "role-reported-time", "0", "config-epoch", "0",
		"num-slaves", "0", "num-other-sentinels", strconv.Itoa(len(s.Nodes)-1),
		"quorum", strconv.Itoa(min(r.Settings().WriteQuorum, len(s.Nodes))),
		"failover-timeout", "180000", "parallel-syncs", "1"))
}

// instanceFields are those that a Sentinel has for masters and Sentinels alike. Clients parse the timers and settings
// among them, which have no counterpart here: they are 0, or a Sentinel's defaults.
func instanceFields(r *command.Request, n *instance, name, flags string, up bool) []string {
	if !up {
		flags = "s_down," + flags + ",disconnected"
	}
	host, port := sentinelAddress(n, r.Session)
	return []string{
		"name", name, "ip", host, "port", port, "runid", n.ID, "flags", flags,
		"link-pending-commands", "0", "link-refcount", "1", "last-ping-sent", "0", "last-ok-ping-reply", "0",
		"last-ping-reply", "0", "down-after-milliseconds", "30000",
	}
}

// SENTINEL SENTINELS name
func sentinelSentinels(r *command.Request) {
	status := r.Handler.Cluster.Status()
	r.Reply.Array(len(status.Nodes) - 1)
	for i := range status.Nodes {
		if n := instanceOf(r.Handler, &status.Nodes[i]); i != status.Self {
			writePairs(r.Reply, append(instanceFields(r, n, n.ID, "sentinel", n.Alive),
				"last-hello-message", "0", "voted-leader", "?", "voted-leader-epoch", "0"))
		}
	}
}

// SENTINEL CKQUORUM name
func sentinelCheckQuorum(r *command.Request) {
	status, usable := r.Handler.Cluster.Status(), 0
	for i := range status.Nodes {
		if status.Nodes[i].Alive {
			usable++
		}
	}
	if _, up := sentinelMaster(r.Handler, &status); !up {
		r.Fail(fmt.Sprintf("NOQUORUM %d usable Sentinels. This node reaches too few others to serve", usable))
		return
	}
	const reached = "OK %d usable Sentinels. Quorum and failover authorization can be reached"
	r.Reply.SimpleString(fmt.Sprintf(reached, usable))
}

// SENTINEL RESET pattern
func sentinelReset(r *command.Request) {
	matches := int64(0)
	for _, name := range r.Settings().MasterNames {
		if glob.Match(string(r.Args[2]), name) {
			matches++
		}
	}
	r.Reply.Int(matches)
}
