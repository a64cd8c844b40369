package cli

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// CompareCommand is kindred compare.
type CompareCommand struct {
	Server
	RedisSource
	Settle       time.Duration `default:"3s" help:"How long a difference must last to be reported."`
	TTLTolerance time.Duration `name:"ttl-tolerance" default:"1s" help:"Allowed difference between expiry times."`
	Limit        int           `default:"1000" placeholder:"N" help:"Stop after N differences (${default}); 0: never."`
}

// compareResult is the JSON output of kindred compare.
type compareResult struct {
	// Keys and Libraries count those of the Redis that were compared.
	Keys      int64 `json:"keys"`
	Libraries int   `json:"libraries"`
	// Complete is false if the comparison stopped at --limit.
	Complete    bool         `json:"complete"`
	Differences []difference `json:"differences"`
	// Busy are keys that kept changing on both sides and were never seen equal.
	Busy []difference `json:"busy"`
}

// difference is the first mismatch that was found in a key, a function library or a database.
type difference struct {
	DB      int    `json:"db"`
	Key     string `json:"key"`
	What    string `json:"what"`
	Redis   string `json:"redis"`
	Kindred string `json:"kindred"`
}

// Run compares, and fails with ExitNo when there is a difference.
func (c *CompareCommand) Run(out io.Writer) error {
	source, err := c.connectMasters(c.Timeout)
	if err != nil {
		return err
	}
	defer source.close()
	node, err := c.connect()
	if err != nil {
		return err
	}
	defer node.close()
	if _, err := node.members(); err != nil {
		return fmt.Errorf("%w: is this a node of Kindred? -p names one", err)
	}
	run := newComparison(c, source, node)
	err = run.all()
	if err != nil && !errors.Is(err, errLimit) {
		return err
	}
	result := &run.result
	result.Complete = err == nil
	if err := c.show(out, result, result.write); err != nil || len(result.Differences) == 0 {
		return err
	}
	return no("the cluster differs from the Redis")
}

func (a *compareResult) write(out io.Writer) error {
	t := newTable("DB", "KEY", "WHAT", "REDIS", "KINDRED")
	for _, d := range a.Differences {
		t.row(d.DB, d.Key, d.What, d.Redis, d.Kindred)
	}
	for _, d := range a.Busy {
		t.row(d.DB, d.Key, "busy", "", "")
	}
	if len(t.rows) > 0 {
		if err := t.write(out); err != nil {
			return err
		}
	}
	libraries := strings.Replace(plural(a.Libraries, "function library"), "ys", "ies", 1)
	text := fmt.Sprintf("%s and %s compared: %s\n",
		plural(int(a.Keys), "key"), libraries, plural(len(a.Differences), "difference"))
	if len(a.Busy) > 0 {
		text += fmt.Sprintf("%s changed too fast to be compared. Compare again when clients have stopped writing.\n",
			plural(len(a.Busy), "busy key"))
	}
	if !a.Complete {
		text += "Stopped at --limit: there may be more.\n"
	}
	_, err := io.WriteString(out, text)
	return err
}

// keyText is a name as it is, or quoted if it is not plain text.
func keyText(name string) string {
	quoted := strconv.Quote(name)
	if name == "" || !utf8.ValidString(name) || quoted[1:len(quoted)-1] != name {
		return quoted
	}
	return name
}
