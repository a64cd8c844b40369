package config

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/kindredkv/kindred/cluster/pubsub"
)

// pubSubAll is the value of acl-pubsub-default by which new users may use all channels.
const pubSubAll = "allchannels"

// redisRows are the Redis directives that mean the same here. Unlike in Redis, port, bind and dir are immutable,
// because they identify the node to its peers.
func redisRows() []Directive {
	fsync := enum(FsyncEverySecond, FsyncAlways, FsyncNo)
	level := enum[LogLevel]("debug", "verbose", "notice", "warning", "nothing")
	policy := enum("volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "volatile-lrm",
		"allkeys-lru", "allkeys-lfu", "allkeys-random", "allkeys-lrm", "noeviction")
	seconds := units(time.Second, "seconds", 0, math.MaxInt32)
	return []Directive{
		row("port", "6379", integer[int](0, maxPort), func(c *Config) *int { return &c.Port },
			"Client port, on which the cluster acts as one standalone Redis. The other ports derive from it. 0: no "+
				"plaintext clients, and the other ports derive from tls-port."),
		row("bind", "127.0.0.1 -::1", words("address …", bindAddresses), func(c *Config) *[]string { return &c.Bind },
			"Addresses to listen on. A leading - makes an address optional. * is all of IPv4, ::* all of IPv6."),
		row("unixsocket", "", text[string]("file", nil), func(c *Config) *string { return &c.UnixSocket },
			"Unix socket for local clients, served like port. Empty: none."),
		row("unixsocketperm", "0", octal(), func(c *Config) *int { return &c.UnixSocketPerm },
			"Permissions of the socket file, in octal. 0: the system default."),
		row("unixsocketgroup", "", text[string]("group", nil), func(c *Config) *string { return &c.UnixSocketGroup },
			"Group of the socket file. Empty: the process's group."),
		mutable(row("protected-mode", "yes", yesNo(), func(c *Config) *bool { return &c.ProtectedMode },
			"Refuses clients from other machines while the default user has no password.")),
		sensitive(
			mutable(row("requirepass", "", text[Secret]("text", nil), func(c *Config) *Secret { return &c.RequirePass },
				"Password of the default user. Empty: no password. CONFIG SET changes it on all nodes."))),
		row("aclfile", "", text[string]("file", nil), func(c *Config) *string { return &c.ACLFile },
			"File of users, in place of user lines. ACL LOAD reads it, and ACL SAVE writes it."),
		mutable(row("acl-pubsub-default", "resetchannels", enum("resetchannels", pubSubAll),
			func(c *Config) *string { return &c.ACLPubSubDefault },
			"Channels that new users may use: all (allchannels) or none (resetchannels).")),
		mutable(row("acllog-max-len", "128", integer[int](0, math.MaxInt64),
			func(c *Config) *int { return &c.ACLLogMaxLen },
			"Maximum number of entries in ACL LOG.")),
		row("dir", "./data", text[string]("directory", nil), func(c *Config) *string { return &c.Dir },
			"Data directory, one per node. Empty: an in-memory store, lost when the node stops."),
		mutable(row("appendfsync", "everysec", fsync, func(c *Config) *Fsync { return &c.AppendFsync },
			"When the write-ahead log is synced. always: before the reply. everysec: within a second. no: when the "+
				"operating system decides, or after some megabytes.")),
		mutable(row("maxmemory", "0", memory(0, math.MaxInt64), func(c *Config) *int64 { return &c.MaxMemory },
			"With a store on disk: the limit on data in memory; 0 is a third of the machine's memory or of its "+
				"cgroup limit. With an in-memory store (dir \"\"): the limit for all data; 0 is no limit.")),
		mutable(row("maxmemory-policy", "noeviction", policy, func(c *Config) *string { return &c.MaxMemoryPolicy },
			"Eviction policy of an in-memory store, as in Redis. noeviction rejects writes. A store on disk evicts "+
				"nothing.")),
		mutable(row("repl-backlog-size", "32mb", memory(0, math.MaxInt64),
			func(c *Config) *int64 { return &c.ReplBacklogSize },
			"Memory for recent deltas of large keys. A replica that missed some gets these instead of the "+
				"whole key. A standalone node keeps none. The default shrinks to a sixteenth of maxmemory.")),
		mutable(row("maxclients", "10000", integer[int](1, math.MaxUint32),
			func(c *Config) *int { return &c.MaxClients },
			"Maximum number of client connections. It is lowered at startup, with a warning, to fit the open file "+
				"limit.")),
		mutable(row("timeout", "0", seconds, func(c *Config) *time.Duration { return &c.Timeout },
			"Closes connections that are idle for this many seconds. 0: never.")),
		mutable(row("tcp-keepalive", "300", seconds, func(c *Config) *time.Duration { return &c.TCPKeepAlive },
			"Seconds between keep-alive probes; 0: none.")),
		row("tcp-backlog", "511", integer[int](0, math.MaxInt32), func(c *Config) *int { return &c.TCPBacklog },
			"Stored only for CONFIG GET. The system's default backlog applies."),
		row("databases", "16", integer[int](1, 256), func(c *Config) *int { return &c.Databases },
			"Number of databases. Should be equal on all nodes; a mismatch is logged."),
		row("cluster-databases", "1", integer[int](1, math.MaxInt32),
			func(c *Config) *int { return &c.ClusterDatabases },
			"How many of the databases clients can use on cluster-port, as in Valkey."),
		mutable(row("loglevel", "notice", level, func(c *Config) *LogLevel { return &c.LogLevel },
			"Minimum level of logged messages.")),
		row("logfile", "", text[string]("file", nil), func(c *Config) *string { return &c.LogFile },
			"Log file. It is reopened after rotation, without a signal. Empty: standard error."),
		mutable(row("proto-max-bulk-len", "512mb", memory(1<<20, math.MaxInt64),
			func(c *Config) *int64 { return &c.ProtoMaxBulkLen },
			"Maximum size of a command argument.")),
		mutable(row("client-output-buffer-limit", "normal 0 0 0 replica 256mb 64mb 60 pubsub 32mb 8mb 60",
			outputLimits(),
			func(c *Config) *OutputLimits { return &c.ClientOutputBufferLimit },
			"Disconnects a client whose buffered replies exceed the hard limit, or the soft limit for this many "+
				"seconds. pubsub is for clients with subscriptions, replica for Redis replicas. 0: no limit.")),
		aliased("min-slaves-to-write", mutable(row("min-replicas-to-write", "0", integer[int](0, math.MaxInt32),
			func(c *Config) *int { return &c.MinReplicasToWrite },
			"Refuses writes while fewer other nodes and Redis replicas are connected. A value given at startup "+
				"applies once a Redis replica has been online. 0: off."))),
		mutable(row("repl-timeout", "60", units(time.Second, "seconds", 1, math.MaxInt32),
			func(c *Config) *time.Duration { return &c.ReplTimeout },
			"Seconds since its last acknowledgement after which a Redis replica is disconnected.")),
		aliased("min-slaves-max-lag", mutable(row("min-replicas-max-lag", "10",
			units(time.Second, "seconds", 0, math.MaxInt32),
			func(c *Config) *time.Duration { return &c.MinReplicasMaxLag },
			"Seconds since its last acknowledgement for which a Redis replica counts for min-replicas-to-write. "+
				"0 turns both off."))),
		mutable(row("client-query-buffer-limit",
			"1gb", memory(1<<20, math.MaxInt64), func(c *Config) *int64 { return &c.ClientQueryBufferLimit },
			"Maximum size of one command.")),
		aliased("commandlog-execution-slower-than",
			mutable(row("slowlog-log-slower-than", "10000", units(time.Microsecond, "microseconds", -1, math.MaxInt64),
				func(c *Config) *time.Duration { return &c.SlowlogLogSlowerThan },
				"SLOWLOG records commands that take more than this many microseconds; 0: all; -1: none."))),
		aliased("commandlog-slow-execution-max-len", mutable(row("slowlog-max-len", "128",
			integer[int](0, math.MaxInt64), func(c *Config) *int { return &c.SlowlogMaxLen },
			"Maximum number of entries in SLOWLOG."))),
		mutable(row("slowlog-entry-max-argc", "32",
			integer[int](2, math.MaxInt32), func(c *Config) *int { return &c.SlowlogMaxArgs },
			"Maximum number of arguments in an entry of SLOWLOG or COMMANDLOG.")),
		mutable(row("slowlog-entry-max-string-len", "128",
			integer[int](1, math.MaxInt64), func(c *Config) *int { return &c.SlowlogMaxArgBytes },
			"Maximum number of bytes that such an entry keeps of each argument.")),
		aliased("lua-time-limit",
			mutable(row("busy-reply-threshold", "5000", units(time.Millisecond, "milliseconds", 0, math.MaxInt64),
				func(c *Config) *time.Duration { return &c.BusyReplyThreshold },
				"Milliseconds for which a script may hold its keys while other clients wait for them, before it is "+
					"aborted. 0: no limit."))),
		mutable(row("latency-tracking", "yes", yesNo(), func(c *Config) *bool { return &c.LatencyTracking },
			"Keeps a histogram of durations for each command, which INFO latencystats and LATENCY HISTOGRAM show.")),
		mutable(row("latency-tracking-info-percentiles",
			"50 99 99.9", percentiles(), func(c *Config) *[]float64 { return &c.LatencyPercentiles },
			"Percentiles that INFO latencystats shows.")),
		mutable(row("tracking-table-max-keys",
			"1000000", integer[int](0, math.MaxInt64), func(c *Config) *int { return &c.TrackingTableMaxKeys },
			"Maximum number of keys tracked for client-side caching; 0: no limit.")),
		mutable(row("notify-keyspace-events", "", one("classes", parseEvents, pubsub.EventClass.String),
			func(c *Config) *pubsub.EventClass { return &c.NotifyKeyspaceEvents },
			"Keyspace notifications to publish, in Redis's notation. CONFIG SET changes it on all nodes, and then "+
				"overrides their files.")),
		mutable(row("shutdown-timeout", "10", seconds, func(c *Config) *time.Duration { return &c.ShutdownTimeout },
			"Seconds that shutdown waits for running commands.")),
		row("enable-debug-command", "no", enum("no", "yes", "local"),
			func(c *Config) *string { return &c.EnableDebugCommand },
			"Allows DEBUG, and profiles at /debug/pprof of http-port. local: DEBUG from loopback only."),
	}
}

// octal is a file mode.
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
