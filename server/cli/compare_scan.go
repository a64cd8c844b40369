package cli

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gomodule/redigo/redis"
)

// comparison is one run of kindred compare. It only reads, one database at a time:
//
//  1. It scans the keys of each master, and compares them with the cluster's.
//  2. It scans the keys of the cluster, and looks for those that the Redis lacks.
//  3. It reads whatever differed again, until it is equal or --settle has passed.
type comparison struct {
	*CompareCommand
	source   *masters
	node     *client
	features features
	reporter *reporter
	total    int64 // about how many keys the Redis has
	stalled  bool  // the cluster follows no Redis, or did not catch up in time

	db       int             // selected on all connections
	suspects []*suspect      // of db
	reported map[string]bool // keys of db that are in the answer: SCAN may return one twice
	result   compareResult
}

func newComparison(c *CompareCommand, source *masters, node *client) *comparison {
	return &comparison{
		CompareCommand: c, source: source, node: node, reporter: newReporter(), reported: map[string]bool{},
		result: compareResult{Differences: []difference{}, Busy: []difference{}},
	}
}

// all compares the function libraries and all databases.
func (c *comparison) all() error {
	if err := c.detectFeatures(); err != nil {
		return err
	}
	if err := c.libraries(); err != nil {
		return err
	}
	last, err := c.countKeys()
	if err != nil {
		return err
	}
	for c.db = 0; c.db <= max(last, maxDatabases-1); c.db++ {
		clear(c.reported)
		inRedis, inKindred, err := c.selectEverywhere()
		switch {
		case err != nil || (!inRedis && !inKindred):
			return err
		case !inRedis:
			err = c.onlyIn([]*client{c.node}, kindredSide)
		case !inKindred:
			err = c.onlyIn(c.source.conns, redisSide)
		default:
			err = c.database()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// detectFeatures tries the commands that older servers lack.
func (c *comparison) detectFeatures() error {
	const key = "kindred-compare"
	master := c.source.owner(key)
	for has, command := range map[*bool][]any{
		&c.features.expireTime:     {"PEXPIRETIME", key},
		&c.features.fieldDeadlines: {"HPEXPIRETIME", key, "FIELDS", 1, key},
		&c.features.functions:      {"FUNCTION", "LIST"},
	} {
		_, err := master.do(command[0].(string), command[1:]...)
		if err != nil && replyError(err) == "" {
			return err
		}
		*has = !unknown(err)
	}
	return nil
}

// libraries compares the function libraries. Each master of a Redis Cluster has its own, and the first that has one
// counts.
func (c *comparison) libraries() error {
	var subjects []subject
	add := func(listed, master *client) error {
		reply, err := listed.do("FUNCTION", "LIST")
		for _, library := range array(reply) {
			name := raw(field(library, "library_name"))
			if !slices.ContainsFunc(subjects, func(s subject) bool { return s.name == name }) {
				subjects = append(subjects, subject{name: name, library: true, master: master})
			}
		}
		if unknown(err) {
			return nil
		}
		return err
	}
	for _, master := range c.source.conns {
		if err := add(master, master); err != nil {
			return err
		}
	}
	c.result.Libraries = len(subjects)
	if err := add(c.node, c.source.conns[0]); err != nil {
		return err
	}
	if err := c.check(subjects); err != nil {
		return err
	}
	return c.settle()
}

// countKeys sets total, and returns the last database of the Redis that has keys.
func (c *comparison) countKeys() (last int, err error) {
	for _, master := range c.source.conns {
		info, err := master.info("keyspace")
		if err != nil {
			return 0, err
		}
		for name, counts := range info {
			db, _ := strconv.Atoi(strings.TrimPrefix(name, "db"))
			keys, _, _ := strings.Cut(strings.TrimPrefix(counts, "keys="), ",")
			n, _ := strconv.ParseInt(keys, 10, 64)
			last, c.total = max(last, db), c.total+n
		}
	}
	return last, nil
}

// selectEverywhere selects the database on all connections, and reports which sides have it.
func (c *comparison) selectEverywhere() (inRedis, inKindred bool, err error) {
	if c.db == 0 {
		return true, true, nil
	}
	for _, master := range c.source.conns {
		if inRedis, err = master.selectDB(c.db); err != nil {
			return false, false, err
		}
	}
	inKindred, err = c.node.selectDB(c.db)
	return inRedis, inKindred, err
}

// onlyIn reports a database that only one side has, unless it is empty.
func (c *comparison) onlyIn(conns []*client, side int) error {
	total := 0
	for _, conn := range conns {
		keys, err := redis.Int(conn.do("DBSIZE"))
		if err != nil {
			return err
		}
		total += keys
	}
	if total == 0 {
		return nil
	}
	has := [sides]string{missing, missing}
	has[side] = plural(total, "key")
	return c.report("*", mismatch{"database", has[redisSide], has[kindredSide]}, false)
}

// database compares the selected database in both directions.
func (c *comparison) database() error {
	for _, master := range c.source.conns {
		err := master.scanKeys(probeBatch, func(keys []string) error {
			c.result.Keys += int64(len(keys))
			c.reporter.printf("%d of about %d keys compared, %s", c.result.Keys, c.total,
				plural(len(c.result.Differences), "difference"))
			return c.check(c.subjects(keys))
		})
		if err != nil {
			return err
		}
	}
	scanned := 0
	err := c.node.scanKeys(4*probeBatch, func(keys []string) error {
		scanned += len(keys)
		c.reporter.printf("database %d: %d keys of the cluster looked up in the Redis", c.db, scanned)
		extra, err := c.notInRedis(keys)
		if err != nil {
			return err
		}
		return c.check(c.subjects(extra))
	})
	if err != nil {
		return err
	}
	return c.settle()
}

func (c *comparison) subjects(keys []string) []subject {
	out := make([]subject, len(keys))
	for i, key := range keys {
		out[i] = subject{name: key, master: c.source.owner(key)}
	}
	return out
}

// notInRedis returns those of the keys that the Redis does not have.
func (c *comparison) notInRedis(keys []string) (extra []string, err error) {
	for _, key := range keys {
		c.source.owner(key).queue("EXISTS", key)
	}
	for _, key := range keys {
		exists, err := redis.Bool(c.source.owner(key).receive())
		if err != nil {
			return nil, fmt.Errorf("EXISTS %s: %w", keyText(key), explainRedirect(err))
		}
		if !exists {
			extra = append(extra, key)
		}
	}
	return extra, nil
}
