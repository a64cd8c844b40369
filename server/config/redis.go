package config

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/kindredkv/kindred/cluster/events"
)

// pubSubAll is the value of acl-pubsub-default by which new users may use all channels.
const pubSubAll = "allchannels"

// redisRows are the directives of Redis that mean the same here. Those that Redis changes at run time and Kindred does not
// (port, bind, dir) decide what the node is to its peers.
func redisRows() []Directive {
	fsync := enum(FsyncEverySecond, FsyncAlways, FsyncNo)
	level := enum[LogLevel]("debug", "verbose", "notice", "warning", "nothing")
	policy := enum("volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "allkeys-lru", "allkeys-lfu", "allkeys-random", "noeviction")
	seconds := units(time.Second, "seconds", 0, math.MaxInt32)
	return []Directive{
		row("port", "6379", integer[int](0, maxPort), func(c *Config) *int { return &c.Port },
			"Client port that speaks as one big Redis. The other ports follow from it. 0: no clients in the clear, and the others follow "+
				"from tls-port."),
		row("bind", "127.0.0.1 -::1", words("address …", bindAddresses), func(c *Config) *[]string { return &c.Bind },
			"Addresses to listen on. One with - before it may be missing. * is all of IPv4, ::* all of IPv6."),
		row("unixsocket", "", text[string]("file", nil), func(c *Config) *string { return &c.UnixSocket },
			"Socket file by which clients of this machine connect, as to port. Empty: none."),
		row("unixsocketperm", "0", octal(), func(c *Config) *int { return &c.UnixSocketPerm }, "Permissions of the socket file, in octal. 0: as the system gives them."),
		row("unixsocketgroup", "", text[string]("group", nil), func(c *Config) *string { return &c.UnixSocketGroup }, "Group of the socket file. Empty: that of the node."),
		mutable(row("protected-mode", "yes", yesNo(), func(c *Config) *bool { return &c.ProtectedMode },
			"Refuses clients from other machines while the default user has no password.")),
		sensitive(mutable(row("requirepass", "", text[Secret]("text", nil), func(c *Config) *Secret { return &c.RequirePass },
			"Password of the default user. Empty: none is asked for. CONFIG SET changes it on all nodes."))),
		row("aclfile", "", text[string]("file", nil), func(c *Config) *string { return &c.ACLFile },
			"File of users, in place of user lines. ACL LOAD reads it, and ACL SAVE writes it."),
		mutable(row("acl-pubsub-default", "resetchannels", enum("resetchannels", pubSubAll), func(c *Config) *string { return &c.ACLPubSubDefault },
			"Which channels new users may use: allchannels or, by resetchannels, none.")),
		mutable(row("acllog-max-len", "128", integer[int](0, math.MaxInt64), func(c *Config) *int { return &c.ACLLogMaxLen },
			"Most entries of ACL LOG.")),
		row("dir", "./data", text[string]("directory", nil), func(c *Config) *string { return &c.Dir },
			"Where the node keeps everything, one directory for each node. Empty: a store in memory, gone when the node stops."),
		mutable(row("appendfsync", "everysec", fsync, func(c *Config) *Fsync { return &c.AppendFsync },
			"When a write is on disk. always: before it is answered. everysec: within a second. no: when the system likes, or after some megabytes.")),
		mutable(row("maxmemory", "0", memory(0, math.MaxInt64), func(c *Config) *int64 { return &c.MaxMemory },
			"On disk: bound of the cache in memory. 0 is an eighth of the machine's memory, or of what its control groups allow. In "+
				"memory (dir \"\"): bound of all data. 0 is none.")),
		mutable(row("maxmemory-policy", "noeviction", policy, func(c *Config) *string { return &c.MaxMemoryPolicy },
			"What a store in memory evicts beyond maxmemory, as in Redis. noeviction refuses writes. A store on disk evicts nothing.")),
		mutable(row("repl-backlog-size", "32mb", memory(0, math.MaxInt64), func(c *Config) *int64 { return &c.ReplBacklogSize },
			"Memory for the latest changes of large collections. A replica that missed some gets these and not the whole collection. A "+
				"node alone keeps none.")),
		mutable(row("maxclients", "10000", integer[int](1, math.MaxUint32), func(c *Config) *int { return &c.MaxClients },
			"Most client connections. A node starts with fewer where the limit of open files leaves no more, and says so.")),
		mutable(row("timeout", "0", seconds, func(c *Config) *time.Duration { return &c.Timeout },
			"Closes connections that are idle for so many seconds. 0: never.")),
		mutable(row("tcp-keepalive", "300", seconds, func(c *Config) *time.Duration { return &c.TCPKeepAlive },
			"Seconds between keep-alive probes; 0: none.")),
		row("tcp-backlog", "511", integer[int](0, math.MaxInt32), func(c *Config) *int { return &c.TCPBacklog },
			"Kept for CONFIG GET. The system's own backlog holds."),
		row("databases", "16", integer[int](1, 256), func(c *Config) *int { return &c.Databases },
			"How many databases SELECT knows. Should be equal on all nodes: the log says when it is not."),
		mutable(row("loglevel", "notice", level, func(c *Config) *LogLevel { return &c.LogLevel },
			"The least important messages that are logged.")),
		row("logfile", "", text[string]("file", nil), func(c *Config) *string { return &c.LogFile },
			"Where the log goes. A file that is moved away is begun anew, without a signal. Empty: standard error."),
		mutable(row("proto-max-bulk-len", "512mb", memory(1<<20, math.MaxInt64), func(c *Config) *int64 { return &c.ProtoMaxBulkLen },
			"Longest argument of a command.")),
		mutable(row("client-output-buffer-limit", "normal 0 0 0 replica 256mb 64mb 60 pubsub 32mb 8mb 60", outputLimits(),
			func(c *Config) *OutputLimits { return &c.ClientOutputBufferLimit },
			"Disconnects a client whose waiting replies exceed the hard limit, or the soft limit for so many seconds. pubsub is for "+
				"clients with subscriptions. 0: no limit.")),
		mutable(row("client-query-buffer-limit", "1gb", memory(1<<20, math.MaxInt64), func(c *Config) *int64 { return &c.ClientQueryBufferLimit },
			"Most bytes of one command.")),
		aliased("commandlog-execution-slower-than", mutable(row("slowlog-log-slower-than", "10000", units(time.Microsecond, "microseconds", -1, math.MaxInt64),
			func(c *Config) *time.Duration { return &c.SlowlogLogSlowerThan },
			"SLOWLOG keeps commands that took more microseconds; 0: all; -1: none."))),
		aliased("commandlog-slow-execution-max-len", mutable(row("slowlog-max-len", "128", integer[int](0, math.MaxInt64), func(c *Config) *int { return &c.SlowlogMaxLen },
			"Most entries of SLOWLOG."))),
		aliased("lua-time-limit", mutable(row("busy-reply-threshold", "5000", units(time.Millisecond, "milliseconds", 0, math.MaxInt64),
			func(c *Config) *time.Duration { return &c.BusyReplyThreshold },
			"Milliseconds for which a script may hold its keys while other clients wait for them. Then it is ended. 0: any time."))),
		mutable(row("latency-tracking", "yes", yesNo(), func(c *Config) *bool { return &c.LatencyTracking },
			"Keeps a histogram of durations for each command, which INFO latencystats and LATENCY HISTOGRAM show.")),
		mutable(row("latency-tracking-info-percentiles", "50 99 99.9", percentiles(), func(c *Config) *[]float64 { return &c.LatencyPercentiles },
			"Percentiles that INFO latencystats shows.")),
		mutable(row("tracking-table-max-keys", "1000000", integer[int](0, math.MaxInt64), func(c *Config) *int { return &c.TrackingTableMaxKeys },
			"Most keys that the node remembers for clients that keep what they read; 0: no bound.")),
		mutable(row("notify-keyspace-events", "", one("classes", parseEvents, events.Class.String), func(c *Config) *events.Class { return &c.NotifyKeyspaceEvents },
			"What happens to keys that is published, by Redis's letters. CONFIG SET changes it for all nodes, and then outweighs their "+
				"files.")),
		mutable(row("shutdown-timeout", "10", seconds, func(c *Config) *time.Duration { return &c.ShutdownTimeout },
			"Seconds that stopping waits for commands under way.")),
		row("enable-debug-command", "no", enum("no", "yes", "local"), func(c *Config) *string { return &c.EnableDebugCommand },
			"Allows DEBUG, and profiles at /debug/pprof of http-port. local: DEBUG from loopback only."),
	}
}

// octal is a number of permissions.
func octal() kind[int] {
	parse := func(s string) (int, error) {
		n, err := strconv.ParseInt(s, 8, 32)
		if err != nil {
			return 0, errNotOctal
		}
		if n < 0 || n > 0o777 {
			return 0, outOfRange(0, 777)
		}
		return int(n), nil
	}
	return one("octal", parse, func(n int) string { return strconv.FormatInt(int64(n), 8) })
}

// percentiles is any number of percentiles of 0 to 100.
func percentiles() kind[[]float64] {
	parse := func(words []string, _ []float64) ([]float64, error) {
		var list []float64
		for _, w := range words {
			if w == "" && len(words) == 1 {
				break
			}
			p, err := strconv.ParseFloat(w, 64)
			if err != nil {
				return nil, valueError("Invalid latency-tracking-info-percentiles parameters")
			}
			if !(p >= 0 && p <= 100) {
				return nil, valueError("latency-tracking-info-percentiles parameters should sit between [0.0,100.0]")
			}
			list = append(list, p)
		}
		return list, nil
	}
	format := func(list []float64) string {
		texts := make([]string, len(list))
		for i, p := range list {
			texts[i] = strconv.FormatFloat(p, 'g', -1, 64)
		}
		return strings.Join(texts, " ")
	}
	return kind[[]float64]{syntax: "percentile …", multi: true, parse: parse, format: format}
}
