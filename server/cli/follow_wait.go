package cli

import (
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
	// followErrorTimeout is how long --wait puts up with errors that may pass, as during a failover.
	followErrorTimeout = 20 * time.Second
)

const errNotFollowing = no("the cluster follows no Redis")

// started waits until the keys of each master were checked, or there is an error.
func (c *FollowCommand) started(node *client) (*followAnswer, error) {
	starting := func(m followedRedis) bool {
		return m.Error == "" && (m.Phase == "connecting" || m.Phase == "checking")
	}
	for {
		answer, err := c.state(node)
		if err != nil || !slices.ContainsFunc(answer.Masters, starting) {
			return answer, err
		}
		time.Sleep(followPause)
	}
}

// wait waits until the cluster has caught up, or the copy has failed.
func (c *FollowCommand) wait(node *client) (*followAnswer, error) {
	healthy, shown := time.Now(), time.Time{}
	for {
		answer, done, err := c.poll(node)
		switch {
		case err != nil:
			return nil, err
		case len(answer.Masters) == 0 && c.Wait:
			return nil, errNotFollowing
		case done || len(answer.Masters) == 0 || answer.failed():
			return answer, nil
		case !slices.ContainsFunc(answer.Masters, func(m followedRedis) bool { return m.Error != "" }):
			healthy = time.Now()
		case time.Since(healthy) > max(followErrorTimeout, c.Timeout):
			return nil, no(answer.line() + ". The cluster keeps trying")
		}
		if c.Watch && c.Output != "json" && time.Since(shown) >= time.Second {
			fmt.Fprintln(os.Stderr, answer.line())
			shown = time.Now()
		}
		time.Sleep(followPause)
	}
}

// poll returns the state, and whether all that the masters had written at the time of the call is applied.
func (c *FollowCommand) poll(node *client) (answer *followAnswer, done bool, err error) {
	done, err = redis.Bool(node.do("FOLLOW", "WAIT", min(followLag, c.Timeout/2).Milliseconds()))
	older := err != nil && strings.Contains(err.Error(), "unknown subcommand")
	if err != nil && !older {
		return nil, false, err
	}
	if answer, err = c.state(node); err != nil {
		return nil, false, err
	}
	if older { // such a node knows only what has arrived
		behind := func(m followedRedis) bool { return m.Phase != "stream" || m.Offset < m.Received }
		done = !slices.ContainsFunc(answer.Masters, behind)
	}
	return answer, done, nil
}

// end waits until the cluster has caught up, and ends following.
func (c *FollowCommand) end(out io.Writer, node *client) error {
	answer, err := c.state(node)
	if err != nil {
		return err
	}
	if len(answer.Masters) == 0 {
		return errNotFollowing
	}
	done := c.Now
	for began := time.Now(); !done && !answer.failed() && time.Since(began) < c.Timeout; time.Sleep(followPause) {
		if answer, done, err = c.poll(node); err != nil {
			return err
		}
	}
	args := []any{"STOP"}
	switch failure := answer.failure(); {
	case c.Force:
		args = append(args, "FORCE")
	case failure != nil:
		return fmt.Errorf("%w. To end it all the same, use --force", failure)
	case !done:
		return fmt.Errorf("not caught up: %s. To end it all the same, use --now", answer.line())
	}
	if _, err := node.do("FOLLOW", args...); err != nil {
		return err
	}
	return c.show(out, answer, func(out io.Writer) error {
		_, err := fmt.Fprintln(out, "the cluster follows no more, and keeps what it has")
		return err
	})
}

// failed reports whether a master is given up.
func (a *followAnswer) failed() bool {
	return slices.ContainsFunc(a.Masters, func(m followedRedis) bool { return m.Phase == "failed" })
}

// failure is an error when the cluster lacks something that waiting will not bring.
func (a *followAnswer) failure() error {
	if a.failed() || slices.ContainsFunc(a.Masters, func(m followedRedis) bool { return m.Refused > 0 }) {
		return no("the copy is incomplete: " + a.line())
	}
	return nil
}
