package cli

import (
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"
)

// subject is a key or a function library that is to be compared.
type subject struct {
	name    string
	library bool
	master  *client
}

// probe compares one subject. Its methods read as sequential request-reply code, but each probe is a coroutine: inspect
// gathers the next command of all probes into one pipeline per server. A probe gets its replies as soon as they are
// read and keeps little of them, so a batch does not hold the replies of all its probes.
type probe struct {
	subject
	features  features
	tolerance time.Duration

	yield    func(struct{}) bool
	resume   func() (struct{}, bool)
	requests [sides][]any // the command for each side, nil for none
	replies  [sides]any
	retries  int       // of the current commands
	found    *mismatch // the result, nil if the sides are equal
}

// The sides of a comparison.
const (
	redisSide = iota
	kindredSide
	sides
)

// features are commands that older Redis servers lack.
type features struct{ expireTime, fieldDeadlines, functions bool }

// call sends a command to each side and returns the replies. A reply is nil if the key has changed its type or is gone,
// or the comparison was abandoned; callers treat that as an empty page.
func (p *probe) call(toRedis, toKindred []any) (ofRedis, ofKindred any) {
	p.requests = [sides][]any{toRedis, toKindred}
	p.yield(struct{}{})
	replies := p.replies
	p.replies = [sides]any{}
	return replies[redisSide], replies[kindredSide]
}

// both sends the same command to both sides.
func (p *probe) both(command ...any) (ofRedis, ofKindred any) { return p.call(command, command) }

// inspect compares subjects, and returns for each the first mismatch, nil if there is none.
func (c *comparison) inspect(subjects []subject) ([]*mismatch, error) {
	var probes, waiting []*probe
	for _, s := range subjects {
		p := &probe{subject: s, features: c.features, tolerance: c.TTLTolerance}
		resume, stop := iter.Pull(func(yield func(struct{}) bool) {
			p.yield = yield
			p.found = p.compare()
		})
		defer stop()
		p.resume = resume
		probes = append(probes, p)
		if _, asks := resume(); asks {
			waiting = append(waiting, p)
		}
	}
	for len(waiting) > 0 {
		var err error
		if waiting, err = c.exchange(waiting); err != nil {
			return nil, err
		}
	}
	found := make([]*mismatch, len(probes))
	for i, p := range probes {
		found[i] = p.found
	}
	return found, nil
}

// exchange sends the commands that probes wait for, resumes each with its replies, and returns those that ask again.
func (c *comparison) exchange(probes []*probe) (waiting []*probe, err error) {
	for _, p := range probes {
		for side, conn := range [sides]*client{p.master, c.node} {
			if command := p.requests[side]; command != nil {
				conn.queue(command[0].(string), command[1:]...)
			}
		}
	}
	_ = c.node.conn.Flush() // so that both sides read at about the same time; receive returns the error
	pause := time.Duration(0)
	for _, p := range probes {
		switch err := p.receive(c.node); {
		case lacksQuorum(err) && p.retries < quorumRetries:
			p.retries++
			waiting, pause = append(waiting, p), quorumPause
		case err != nil:
			return nil, fmt.Errorf("%s: %w", keyText(p.name), explainRedirect(err))
		default:
			p.retries = 0
			if _, asks := p.resume(); asks {
				waiting = append(waiting, p)
			}
		}
	}
	time.Sleep(pause)
	return waiting, nil
}

// receive reads the replies to the probe's commands.
func (p *probe) receive(node *client) (failed error) {
	for side, conn := range [sides]*client{p.master, node} {
		if p.requests[side] == nil {
			continue
		}
		var err error
		p.replies[side], err = conn.receive()
		switch {
		case side == kindredSide && strings.HasPrefix(replyError(err), "CONFLICT "):
			p.replies[side] = conflict{}
		case err != nil && !isAboutValue(err):
			failed = errors.Join(failed, err)
		}
	}
	return failed
}

// conflict stands for the error that the cluster may answer a read of concurrent values with. It equals no reply.
type conflict struct{}

func (conflict) String() string { return "concurrent values" }

// isAboutValue reports whether an error reply only says that a key does not hold what was expected.
func isAboutValue(err error) bool {
	text := replyError(err)
	code, _, _ := strings.Cut(text, " ")
	return code == "WRONGTYPE" || code == "NOGROUP" || text == "ERR no such key"
}

// explainRedirect says what MOVED and ASK mean for a comparison.
func explainRedirect(err error) error {
	if code, _, _ := strings.Cut(replyError(err), " "); code == "MOVED" || code == "ASK" {
		return fmt.Errorf("%w: slots of the Redis Cluster are moving, compare again afterwards", err)
	}
	return err
}

// array is the elements of an array reply, none for another.
func array(reply any) []any {
	elements, _ := reply.([]any)
	return elements
}

// at is an element of an array reply, nil if there is none.
func at(reply any, i int) any {
	if elements := array(reply); i >= 0 && i < len(elements) {
		return elements[i]
	}
	return nil
}

// raw is a string or integer reply as it is, and empty for nil.
func raw(reply any) string {
	switch v := reply.(type) {
	case nil:
		return ""
	case []byte:
		return string(v)
	default:
		return fmt.Sprint(v)
	}
}

// field is a value of a map reply, nil if there is none.
func field(reply any, name string) any {
	for i := 0; i < len(array(reply)); i += 2 {
		if raw(at(reply, i)) == name {
			return at(reply, i+1)
		}
	}
	return nil
}

// replyBytes is about how much memory a reply takes.
func replyBytes(reply any) int {
	text, _ := reply.([]byte)
	n := 16 + len(text)
	for _, element := range array(reply) {
		n += replyBytes(element)
	}
	return n
}
