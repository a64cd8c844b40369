package main

import (
	"context"
	"crypto/sha1"
	"fmt"
	"strings"
)

// swap is a typical small script: a compare-and-set with an expiry.
const swap = "local v = redis.call('GET', KEYS[1]) if v and v ~= ARGV[1] then return 0 end redis.call('SET', " +
	"KEYS[1], ARGV[1]) return redis.call('EXPIRE', KEYS[1], 1000)"

// enqueue is a job queue script of ten commands on six keys: it adds a job, takes the next and marks it done.
const enqueue = `local id = redis.call('INCR', KEYS[1])
redis.call('HSET', KEYS[2], id, ARGV[1]) redis.call('ZADD', KEYS[3], id, id) redis.call('LPUSH', KEYS[4], id)
local job = redis.call('RPOP', KEYS[4])
redis.call('SADD', KEYS[5], job) redis.call('HDEL', KEYS[2], job) redis.call('ZREM', KEYS[3], job)` +
	` redis.call('SREM', KEYS[5], job)
return redis.call('INCR', KEYS[6])`

// addJob takes the name of a key that it has not declared from a counter, as job queues do.
const addJob = `local id = redis.call('INCR', KEYS[1])
redis.call('HSET', 'job:' .. id, 'data', ARGV[1])
return redis.call('LPUSH', KEYS[2], id)`

func evalSHA(script string, keys ...string) []string {
	return append([]string{"EVALSHA", fmt.Sprintf("%x", sha1.Sum([]byte(script))), fmt.Sprint(len(keys))},
		append(keys, "value")...)
}

// queueing returns the command that runs enqueue on the queue with the given key prefix.
func queueing(prefix string) []string {
	return evalSHA(enqueue,
		strings.Fields(fmt.Sprintf("%[1]sid %[1]sjobs %[1]sorder %[1]swaiting %[1]sactive %[1]sdone", prefix))...)
}

// loadScripts loads the scripts into a system.
func loadScripts(s *system) error {
	c := connect(s.processes[0].port)
	defer c.Close()
	for _, script := range []string{swap, enqueue, addJob} {
		if err := c.ScriptLoad(context.Background(), script).Err(); err != nil {
			return fmt.Errorf("load a script into %s: %w", s.name, err)
		}
	}
	return nil
}

// scriptRows are transactions and scripts. On three nodes, the cross-slot variant is compared with Kindred's own
// single-slot variant, because Redis Cluster rejects it.
func (f *fleet) scriptRows() (rows []row) {
	one, redisOne, _, _ := f.sides()
	three := f.throughOne()
	for _, r := range []struct {
		name  string
		load  load
		other *load // on three nodes, with keys of several slots
	}{
		{"MULTI of five commands", load{exchange: transaction}, &load{exchange: crossSlotTransaction}},
		{"EVALSHA of a small script", load{command: evalSHA(swap, "swap:__rand_int__")}, nil},
		{"EVALSHA of a job queue's script", load{command: queueing("{queue}:")}, &load{command: queueing("queue:")}},
	} {
		for _, pipeline := range []int{1, 16} {
			sized := func(l load, requests int) load {
				l.pipeline, l.requests = pipeline, requests
				return l
			}
			name := fmt.Sprintf("%s P%d", r.name, pipeline)
			rows = append(rows, row{
				name: name, load: sized(r.load, 30_000+10_000*pipeline), kindred: one, peers: redisOne,
				target: scriptAim, types: true,
			})
			if r.other != nil {
				given := sized(r.load, 20_000)
				rows = append(rows, row{
					name: name + ", three nodes, several slots against one", load: sized(*r.other, 20_000),
					kindred: three, peers: []side{three}, peerLoad: &given, target: 0.7, types: true,
				})
			}
		}
	}
	return rows
}
