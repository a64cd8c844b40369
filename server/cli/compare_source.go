package cli

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/replication"
)

// RedisSource is the Redis that compare reads, with the flags that follow has for it.
type RedisSource struct {
	URL          string `arg:"" name:"url" help:"redis://[USER[:PASSWORD]@]HOST[:PORT], or rediss:// for TLS."`
	PasswordFile string `placeholder:"FILE" help:"A file with that Redis's password; else KINDRED_FOLLOW_AUTH."`
	RedisCACert  string `name:"redis-cacert" placeholder:"FILE" help:"CA certificates for verifying the Redis."`
	RedisCert    string `placeholder:"FILE" help:"Client certificate for the Redis."`
	RedisKey     string `placeholder:"FILE" help:"Its key."`
	RedisTrust   bool   `name:"redis-insecure" help:"Trust any certificate of the Redis."`
}

// masters are connections to a standalone Redis, or to all masters of a Redis Cluster.
type masters struct {
	conns []*client
	// owners has the index in conns of each slot's master: all 0 for a standalone Redis.
	owners [object.Slots]uint16
}

func (m *masters) close() {
	for _, c := range m.conns {
		c.close()
	}
}

// owner is the master that holds a key.
func (m *masters) owner(key string) *client { return m.conns[m.owners[object.SlotOf(key)]] }

// login returns the address of the Redis, and how to connect to it.
func (s *RedisSource) login(timeout time.Duration) (address string, how *ClientFlags, err error) {
	at, err := parseRedisURL(s.URL, s.PasswordFile)
	switch {
	case errors.Is(err, errURLSyntax), errors.Is(err, errURLForm):
		return "", nil, errors.New("the Redis is given as redis://HOST:PORT, or rediss://HOST:PORT for TLS, without " +
			"a database. A / or @ in a password is written as %2F or %40")
	case err != nil:
		return "", nil, err
	case at.user != "" && at.password == "":
		return "", nil, errNoPassword
	}
	return net.JoinHostPort(at.host, at.port), &ClientFlags{
		User: at.user, Password: at.password, Timeout: timeout,
		TLS: at.tls, CACert: s.RedisCACert, Cert: s.RedisCert, Key: s.RedisKey, Insecure: s.RedisTrust,
	}, nil
}

// dialRedis connects to a server of the Redis whose URL has the address named. It never sends the password that the
// environment has for Kindred.
func dialRedis(how *ClientFlags, named, address string) (*client, error) {
	open, err := how.dialer(func(c *tls.Config) { replication.TrustServer(c, named, address) })
	if err != nil {
		return nil, err
	}
	c, err := how.dial(open, address, how.Password)
	if err != nil {
		return nil, fmt.Errorf("the Redis at %s: %w", address, err)
	}
	_, _ = c.conn.Do("CLIENT", "NO-TOUCH", "ON") // so that eviction is not misled; older servers refuse it
	_, err = c.conn.Do("PING")
	switch text := replyError(err); {
	case strings.HasPrefix(text, "NOAUTH"):
		err = errors.New("it asks for a password: " + passwordHint)
	case err == nil || text != "":
		return c, nil
	case !how.TLS:
		err = fmt.Errorf("%w: if its port speaks TLS, use rediss://", err)
	}
	c.close()
	return nil, fmt.Errorf("the Redis at %s: %w", address, err)
}

// connectMasters connects to the Redis, or to all masters of the Redis Cluster that it is a node of.
func (s *RedisSource) connectMasters(timeout time.Duration) (*masters, error) {
	address, how, err := s.login(timeout)
	if err != nil {
		return nil, err
	}
	first, err := dialRedis(how, address, address)
	if err != nil {
		return nil, err
	}
	info, err := first.info()
	if err == nil && cmp.Or(info["redis_mode"], info["server_mode"]) == "sentinel" {
		err = fmt.Errorf("%s is a Sentinel: give the address of its master", address)
	}
	if err == nil && info["cluster_enabled"] != "1" {
		if info["master_link_status"] == "down" {
			fmt.Fprintf(os.Stderr, "%s is a replica that has lost its master, so its keys may be stale\n", address)
		}
		return &masters{conns: []*client{first}}, nil
	}
	defer first.close()
	if err != nil {
		return nil, err
	}
	ranges, err := redis.Values(first.do("CLUSTER", "SLOTS"))
	if err != nil {
		return nil, err
	}
	all := &masters{}
	addresses, err := all.assign(ranges, address)
	if err != nil {
		return nil, fmt.Errorf("CLUSTER SLOTS of %s: %w", address, err)
	}
	for _, master := range addresses {
		c, err := dialRedis(how, address, master)
		if err != nil {
			all.close()
			return nil, err
		}
		all.conns = append(all.conns, c)
	}
	return all, nil
}

// assign fills in the owners of slots from the reply of CLUSTER SLOTS, and returns the addresses of the masters. A
// master without a host is at the host of the node that was asked.
func (m *masters) assign(ranges []any, asked string) (addresses []string, err error) {
	askedHost, _, _ := net.SplitHostPort(asked)
	indexes, covered := map[string]uint16{}, 0
	for _, r := range ranges {
		var first, last, port int
		var master []any
		var host string
		if _, err := redis.Scan(array(r), &first, &last, &master); err != nil {
			return nil, err
		}
		if _, err := redis.Scan(master, &host, &port); err != nil {
			return nil, err
		}
		address := net.JoinHostPort(cmp.Or(host, askedHost), strconv.Itoa(port))
		if _, known := indexes[address]; !known {
			indexes[address] = uint16(len(addresses))
			addresses = append(addresses, address)
		}
		for slot := max(0, first); slot <= min(last, object.Slots-1); slot++ {
			m.owners[slot] = indexes[address]
			covered++
		}
	}
	if covered < object.Slots {
		return nil, fmt.Errorf("only %d of %d slots have a master", covered, object.Slots)
	}
	return addresses, nil
}
