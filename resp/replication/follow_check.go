package replication

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/rdb"
)

var errUnsupported = errors.New("nothing of this master was copied, since it has keys of unsupported types " +
	"(--force copies the rest)")

// supportedTypes are answers of TYPE. A key that is gone since it was listed has the type none.
var supportedTypes = []string{"string", "list", "set", "zset", "hash", "stream", "bitmap", "none"}

const (
	checkBatch = 1000
	maxListed  = 100
)

// mayHaveOtherTypes reports whether INFO is that of a server with modules, of Redis 8 or later, or of Valkey 9.2 or
// later.
func mayHaveOtherTypes(info map[string]string) bool {
	return atLeast(info["redis_version"], 8, 0) || atLeast(info["valkey_version"], 9, 2) || info["module"] != ""
}

func atLeast(version string, major, minor int) bool {
	own := make([]int, 2)
	_, _ = fmt.Sscanf(version, "%d.%d", &own[0], &own[1]) // what is missing counts as 0
	return slices.Compare(own, []int{major, minor}) >= 0
}

// check lists the master's keys of unsupported types before the first snapshot. If the user may not list keys, they are
// reported when the snapshot is loaded.
func (f *sourceFollower) check(ctx context.Context, m *sourceConn, info map[string]string) error {
	if p := f.progress(); f.target().Force || p.Overwrites || p.Marks != "" || !mayHaveOtherTypes(info) {
		return nil
	}
	f.change(func(p *Progress) { p.Phase, p.Error = command.FollowChecking, "" })
	found := typeScan{conn: redis.NewConn(m.Conn, idleTimeout, idleTimeout)}
	err := m.within(ctx, func() error { return found.all(info) })
	var refused redis.Error
	switch {
	case found.count > 0:
		return fmt.Errorf("%w. There are %d: %s", errUnsupported, found.count, strings.Join(found.listed, ", "))
	case errors.As(err, &refused):
		f.s.o.Logger.Warn("the types of the followed Redis's keys were not checked", "error", err)
		return nil
	default:
		return err
	}
}

// typeScan finds the keys of unsupported types.
type typeScan struct {
	conn   redis.Conn
	count  int
	listed []string // the first of them
}

// all scans the databases that INFO names.
func (t *typeScan) all(info map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(info)) {
		digits, isDatabase := strings.CutPrefix(name, "db")
		if db, err := strconv.Atoi(digits); isDatabase && err == nil {
			if err := t.database(db); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *typeScan) database(db int) error {
	if _, err := t.conn.Do("SELECT", db); err != nil {
		return err
	}
	for cursor, more := "0", true; more; more = cursor != "0" {
		page, err := redis.Values(t.conn.Do("SCAN", cursor, "COUNT", checkBatch))
		if err != nil {
			return err
		}
		var names []string
		if _, err := redis.Scan(page, &cursor, &names); err != nil {
			return err
		}
		if err := t.keys(db, names); err != nil {
			return err
		}
	}
	return nil
}

// keys queries the types of some keys. It skips a key whose TYPE fails, as in a moving slot.
func (t *typeScan) keys(db int, names []string) error {
	if len(names) == 0 {
		return nil
	}
	for _, name := range names {
		if err := t.conn.Send("TYPE", name); err != nil {
			return err
		}
	}
	replies, err := redis.Values(t.conn.Do(""))
	for i, reply := range replies {
		if kind, ok := reply.(string); ok && !slices.Contains(supportedTypes, kind) {
			t.count++
			if len(t.listed) < maxListed {
				t.listed = append(t.listed, rdb.SkippedKey{Database: db, Key: []byte(names[i]), Type: kind}.String())
			}
		}
	}
	return err
}
