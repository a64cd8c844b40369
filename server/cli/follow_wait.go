package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

const (
	followPause = 200 * time.Millisecond
	// followLag is how far behind its masters a cluster may be that counts as caught up.
	followLag = 2 * time.Second
	// followErrorTimeout is how long --wait tolerates transient errors, as during a failover.
	followErrorTimeout = 20 * time.Second
)

const errNotFollowing = no("the cluster follows no Redis")

// started waits until the keys of each master were checked, or there is an error.
func (c *FollowCommand) started(node *client) (*followResult, error) {
	starting := func(m followedRedis) bool {
		return m.Error == "" && (m.Phase == "connecting" || m.Phase == "checking")
	}
	for {
		result, err := c.state(node)
		if err != nil || !slices.ContainsFunc(result.Masters, starting) {
			return result, err
		}
		time.Sleep(followPause)
	}
}

// wait waits until the cluster has caught up, or the copy has failed.
func (c *FollowCommand) wait(node *client) (*followResult, error) {
	healthy, shown := time.Now(), time.Time{}
	for {
		result, done, err := c.poll(node)
		switch {
		case err != nil:
			return nil, err
		case len(result.Masters) == 0 && c.Wait:
			return nil, errNotFollowing
		case done || len(result.Masters) == 0 || result.failed():
			return result, nil
		case result.obstacle() == "":
			healthy = time.Now()
		case time.Since(healthy) > max(followErrorTimeout, c.Timeout):
			return nil, no(result.obstacle() + ". The cluster keeps trying")
		}
		if c.Watch && c.Output != "json" && time.Since(shown) >= time.Second {
			fmt.Fprintln(os.Stderr, result.line())
			shown = time.Now()
		}
		time.Sleep(followPause)
	}
}

// obstacle returns what keeps a copy from catching up, or "" if it only needs time.
func (a *followResult) obstacle() string {
	switch {
	case slices.ContainsFunc(a.Masters, func(m followedRedis) bool { return m.Error != "" }):
		return a.line()
	case a.refusal != "":
		return a.refusal
	case slices.ContainsFunc(a.Masters, followedRedis.isBehind):
		return ""
	}
	return "all that was received is applied, but the Redis does not confirm that it is current: " +
		"it may be a replica that has lost its master"
}

func (m followedRedis) isBehind() bool { return m.Phase != "stream" || m.Offset < m.Received }

// poll returns the state, and whether all that the masters had written at the time of the call is applied.
func (c *FollowCommand) poll(node *client) (result *followResult, done bool, err error) {
	done, err = redis.Bool(node.do("FOLLOW", "WAIT", min(followLag, c.Timeout/2).Milliseconds()))
	older := err != nil && strings.Contains(err.Error(), "unknown subcommand")
	refusal, refused := strings.CutPrefix(replyError(err), "ERR the offset of the Redis is unknown: ")
	if err != nil && !older && !refused {
		return nil, false, err
	}
	if result, err = c.state(node); err != nil {
		return nil, false, err
	}
	if refused {
		result.refusal = plain(strings.TrimSuffix(refusal, "."))
	}
	if older { // an older node knows only what it has received
		done = !slices.ContainsFunc(result.Masters, followedRedis.isBehind)
	}
	return result, done, nil
}

// end waits until the cluster has caught up, and ends following.
func (c *FollowCommand) end(out io.Writer, node *client) error {
	result, err := c.state(node)
	if err != nil {
		return err
	}
	if len(result.Masters) == 0 {
		return errNotFollowing
	}
	done := c.Now
	for began := time.Now(); !done && !result.failed() && time.Since(began) < c.Timeout; time.Sleep(followPause) {
		if result, done, err = c.poll(node); err != nil {
			return err
		}
	}
	switch failure := result.failure(); {
	case failure != nil && !c.Force:
		return fmt.Errorf("%w. To stop anyway, use --force", failure)
	case !done && !result.failed():
		return fmt.Errorf("not caught up: %s. To stop anyway, use --now", cmp.Or(result.obstacle(), result.line()))
	}
	_, err = node.do("FOLLOW", "STOP", "FORCE")                                   // the checks above replace the node's
	if err != nil && strings.Contains(err.Error(), "wrong number of arguments") { // an older node has none
		_, err = node.do("FOLLOW", "STOP")
	}
	if err != nil {
		return err
	}
	return c.show(out, result, func(out io.Writer) error {
		_, err := fmt.Fprintln(out, "the cluster has stopped following, and keeps its data")
		return err
	})
}

// failed reports whether replication from a master has failed permanently.
func (a *followResult) failed() bool {
	return slices.ContainsFunc(a.Masters, func(m followedRedis) bool { return m.Phase == "failed" })
}

// failure returns an error if the copy is incomplete in a way that waiting will not fix.
func (a *followResult) failure() error {
	if a.failed() || slices.ContainsFunc(a.Masters, func(m followedRedis) bool { return m.Refused > 0 }) {
		return no("the copy is incomplete: " + a.line())
	}
	return nil
}
