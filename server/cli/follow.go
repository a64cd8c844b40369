package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
)

// FollowCommand is kindred follow.
type FollowCommand struct {
	Server
	URL          string `arg:"" optional:"" name:"url" help:"redis://[USER[:PASSWORD]@]HOST[:PORT] of a running Redis, rediss:// for TLS. Any node of a Redis Cluster will do. Without it the progress is shown."`
	PasswordFile string `placeholder:"FILE" help:"A file with that Redis's password; else KINDRED_FOLLOW_AUTH. Other users can see one in the URL."`
	RedisCACert  string `name:"redis-cacert" placeholder:"FILE" help:"CA certificates for verifying the Redis; default: the nodes' own."`
	RedisCert    string `placeholder:"FILE" help:"Client certificate for the Redis."`
	RedisKey     string `placeholder:"FILE" help:"Its key."`
	RedisTrust   bool   `name:"redis-insecure" help:"Trust any certificate of the Redis."`
	Replace      bool   `help:"Allow a non-empty cluster. Keys that the Redis does not have are deleted."`
	Wait         bool   `help:"Wait until the cluster has caught up. Exit code 2: it failed, or something was skipped."`
	Watch        bool   `short:"w" help:"As --wait, and show the progress meanwhile."`
	Stop         bool   `help:"Stop following once caught up. Move all clients to Kindred first."`
	Now          bool   `help:"With --stop: do not wait for that."`
	AsMaster     bool   `help:"Report role:master meanwhile, for clients that write only to a master."`
	Force        bool   `help:"Start despite unsupported types, or stop despite skipped data or without a majority."`
}

// followResult is the JSON output of kindred follow.
type followResult struct {
	Server  string          `json:"server"`
	Masters []followedRedis `json:"masters"`

	refusal string // why a master does not tell its offset, such as a wrong password
}

// followedRedis is the replication state of one Redis master.
type followedRedis struct {
	Address  string `redis:"address" json:"address"`
	Node     string `redis:"node" json:"node"`
	Phase    string `redis:"phase" json:"phase"`
	Offset   int64  `redis:"offset" json:"offset"`
	Received int64  `redis:"received" json:"received"`
	Lag      int64  `redis:"lag" json:"lag_ms"`
	LastIO   int64  `redis:"last-io" json:"last_io"`
	Read     int64  `redis:"read" json:"read_bytes"`
	Size     int64  `redis:"size" json:"snapshot_bytes"`
	Applied  int64  `redis:"applied" json:"applied"`
	Refused  int64  `redis:"refused" json:"refused"`
	Reasons  words  `redis:"reasons" json:"reasons"`
	Error    string `redis:"error" json:"error"`
}

// Run starts or stops following, or shows the progress.
func (c *FollowCommand) Run(out io.Writer) error {
	best, err := c.fittest(nil)
	if err != nil && !isNoConnection(err) { // the user may be allowed FOLLOW only
		best = &candidate{fitness: nodeFit}
		best.client, err = c.connect()
	}
	if err != nil {
		return err
	}
	node := best.client
	defer node.close()
	if err := best.unfit(); err != nil && c.Stop && !c.Force {
		return fmt.Errorf("%w. To stop anyway, use --force", err)
	}
	best.warnIfUnfit()
	switch {
	case c.Stop && c.URL != "":
		return errors.New("--stop takes no URL: the cluster follows one Redis")
	case c.Stop:
		return c.end(out, node)
	case c.URL != "":
		args, err := c.target()
		if err != nil {
			return err
		}
		if _, err := node.do("FOLLOW", args...); err != nil {
			return err
		}
	}
	result, err := c.progress(node)
	if err != nil {
		return err
	}
	if err := c.show(out, result, result.write); err != nil {
		return err
	}
	return result.failure()
}

// progress returns the state, after waiting for what the flags ask for.
func (c *FollowCommand) progress(node *client) (*followResult, error) {
	switch {
	case c.Wait || c.Watch:
		return c.wait(node)
	case c.URL != "":
		return c.started(node)
	default:
		return c.state(node)
	}
}

// target returns the arguments of FOLLOW START.
func (c *FollowCommand) target() (args []any, err error) {
	at, err := parseRedisURL(c.URL, c.PasswordFile)
	if err != nil {
		return nil, err
	}
	args = []any{"START", at.host, at.port}
	switch {
	case at.password != "" && at.user != "":
		args = append(args, "AUTH2", at.user, at.password)
	case at.password != "":
		args = append(args, "AUTH", at.password)
	}
	if at.tls {
		args = append(args, "TLS")
	}
	if c.RedisTrust {
		args = append(args, "INSECURE")
	}
	if c.Replace {
		args = append(args, "REPLACE")
	}
	if c.Force {
		args = append(args, "FORCE")
	}
	if c.AsMaster {
		args = append(args, "ASMASTER")
	}
	return c.certificates(args)
}

// certificates appends the TLS arguments.
func (c *FollowCommand) certificates(args []any) ([]any, error) {
	if c.RedisCACert != "" {
		text, err := os.ReadFile(c.RedisCACert)
		if err != nil {
			return nil, err
		}
		args = append(args, "CACERT", text)
	}
	if c.RedisCert != "" {
		cert, err := os.ReadFile(c.RedisCert)
		if err != nil {
			return nil, err
		}
		key, err := os.ReadFile(c.RedisKey)
		if err != nil {
			return nil, err
		}
		args = append(args, "CERT", cert, key)
	}
	return args, nil
}

func (c *FollowCommand) state(node *client) (*followResult, error) {
	masters, err := maps[followedRedis](node, "FOLLOW", "STATUS")
	return &followResult{Server: c.Server.Server, Masters: masters}, err
}

// line formats the progress as one line.
func (a *followResult) line() string {
	var parts []string
	for _, m := range a.Masters {
		parts = append(parts, plain(m.Address+": "+m.text()))
	}
	return strings.Join(parts, "; ")
}

func (m *followedRedis) text() string {
	text := m.Phase
	switch {
	case m.Phase == "stream" && m.Error != "":
		text = fmt.Sprintf("waiting, %d keys and changes applied", m.Applied)
	case m.Phase == "snapshot" && m.Size > 0:
		text = fmt.Sprintf("snapshot, %s of %s received, %d keys applied",
			size(min(m.Read, m.Size)), size(m.Size), m.Applied)
	case m.Phase == "snapshot":
		text = fmt.Sprintf("snapshot, %s received, %d keys applied", size(m.Read), m.Applied)
	case m.Phase == "stream" && m.Offset >= m.Received:
		text = fmt.Sprintf("caught up, %d keys and changes applied", m.Applied)
	case m.Phase == "stream":
		text = fmt.Sprintf("%s behind, %d keys and changes applied", time.Duration(m.Lag)*time.Millisecond, m.Applied)
	}
	if m.Refused > 0 {
		text += fmt.Sprintf(", %d skipped: %s", m.Refused, strings.Join(m.Reasons, ", "))
	}
	if m.Error != "" {
		text += ", " + m.Error
	}
	return text
}

func (a *followResult) write(out io.Writer) error {
	if len(a.Masters) == 0 {
		_, err := fmt.Fprintln(out, "the cluster follows no Redis")
		return err
	}
	t := newTable("REDIS", "NODE", "STATE")
	for _, m := range a.Masters {
		t.row(m.Address, short(m.Node), m.text())
	}
	return t.write(out)
}
