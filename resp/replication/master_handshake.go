package replication

import (
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/resp/rdb"
)

// handshake holds the REPLCONF options of a replica, or of a client that only wants a snapshot.
type handshake struct {
	host     string // empty: that of the connection
	port     int
	dialect  rdb.Dialect
	diskless bool   // it accepts a snapshot of unknown size
	only     bool   // it wants nothing after the snapshot
	filtered bool   // it wants no keys
	filter   string // what it wants then
}

// set takes one option. Only Valkey states its version. Redis 8 gives itself away by a capability; Redis 7.4 cannot be
// told from 7.0, and so gets no field TTLs. Redis 8.8 differs from 8.0 only under repl-diskless-load, by an option.
func (h *handshake) set(option, value string) {
	switch strings.ToLower(option) {
	case "listening-port":
		h.port, _ = strconv.Atoi(value) // it is only shown
	case "ip-address":
		if !strings.ContainsFunc(value, func(r rune) bool { return r <= ' ' || r == ',' }) { // it would break INFO
			h.host = value
		}
	case "capa":
		h.diskless = h.diskless || value == "eof"
		if value == "rdb-channel-repl" {
			h.dialect = max(h.dialect, rdb.Redis74)
		}
	case "rdb-no-checksum":
		h.dialect = max(h.dialect, rdb.Redis88)
	case "version":
		major, _, _ := strings.Cut(value, ".")
		if n, err := strconv.Atoi(major); err == nil && n >= 9 {
			h.dialect = rdb.Valkey9
		}
	case "rdb-only":
		h.only = value == "1"
	case "rdb-filter-only":
		h.filtered, h.filter = true, value
	}
}
