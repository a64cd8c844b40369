package cli

import (
	"errors"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

const (
	// maxDatabases is the most databases that a Kindred cluster can have.
	maxDatabases = 256
	// noKey is the reply of PEXPIRETIME for a key that does not exist.
	noKey = -2
)

// queue adds a command to the pipeline. receive sends it and returns its reply.
func (c *client) queue(command string, args ...any) {
	_ = c.conn.Send(command, args...) // the connection keeps the error, and receive returns it
}

// receive returns the reply to the oldest queued command.
func (c *client) receive() (any, error) {
	if err := c.conn.Flush(); err != nil {
		return nil, explain(c.address, err)
	}
	reply, err := redis.ReceiveWithTimeout(c.conn, slowTimeout)
	if err != nil {
		return nil, explain(c.address, err)
	}
	return reply, nil
}

// replyError returns the text of an error reply, and nothing for other errors.
func replyError(err error) string {
	reply, _ := errors.AsType[redis.Error](err)
	return string(reply)
}

// A read without a quorum is retried, so that a brief overload does not end a long run.
const (
	quorumRetries = 5
	quorumPause   = 500 * time.Millisecond
)

// lacksQuorum reports whether a cluster has refused a command because too few nodes answer.
func lacksQuorum(err error) bool {
	code, _, _ := strings.Cut(replyError(err), " ")
	return code == "NOQUORUM" || code == "CLUSTERDOWN"
}

// selectDB selects a database, and reports whether the server has it.
func (c *client) selectDB(db int) (exists bool, err error) {
	_, err = c.do("SELECT", db)
	if text := replyError(err); strings.Contains(text, "out of range") || strings.Contains(text, "cluster mode") {
		return false, nil
	}
	return err == nil, err
}

// scanKeys visits all keys of the selected database in pages. As with SCAN, a key may come more than once.
func (c *client) scanKeys(count int, visit func(keys []string) error) error {
	for cursor := "0"; ; {
		next, keys, err := scanReply(c.doSlow("SCAN", cursor, "COUNT", count))
		for retries := 0; lacksQuorum(err) && retries < quorumRetries; retries++ {
			time.Sleep(quorumPause)
			next, keys, err = scanReply(c.doSlow("SCAN", cursor, "COUNT", count))
		}
		if err != nil {
			return err
		}
		if err := visit(keys); err != nil || next == "0" {
			return err
		}
		cursor = next
	}
}

// scanReply decodes the reply of SCAN, HSCAN, SSCAN or ZSCAN.
func scanReply(reply any, err error) (cursor string, elements []string, _ error) {
	parts, err := redis.Values(reply, err)
	if err == nil {
		_, err = redis.Scan(parts, &cursor, &elements)
	}
	return cursor, elements, err
}
