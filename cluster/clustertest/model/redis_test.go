package model

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/internal/testkit"
)

// TestModelIsRedis runs scripts against redis-server, whose replies must match the model's.
func TestModelIsRedis(t *testing.T) {
	conn := startRedis(t)
	rng := rand.New(rand.NewPCG(1, 0))
	known := map[string]bool{}
	start := time.Now()
	for n := range 1000 {
		s := NewScript(rng, fmt.Sprint(n, "a"), fmt.Sprint(n, "b"))
		var ops []Op
		do := func(command []string) {
			if awaits(command) {
				return // it would block on an empty key
			}
			args := make([]any, len(command)-1)
			for i := range args {
				args[i] = command[i+1]
			}
			op := Op{Args: command, From: time.Since(start)}
			reply, err := conn.Do(command[0], args...)
			if err != nil {
				reply = err
			}
			op.To, op.Reply = time.Since(start), Text(reply)
			if strings.Contains(op.Reply, "unknown command") {
				return
			}
			known[command[0]] = true
			ops = append(ops, op)
		}
		for range 20 {
			do(s.Next())
		}
		for _, command := range s.Last() {
			do(command)
		}
		if wrong := Check(ops); wrong != "" {
			t.Errorf("%s\n%s", wrong, Trace(ops))
			return
		}
	}
	t.Logf("%d of %d commands were compared", len(known), len(rows))
}

func awaits(command []string) bool { return strings.HasPrefix(command[0], "b") && command[0][1] != 'i' }

func startRedis(t *testing.T) redis.Conn {
	t.Helper()
	conn, err := redis.Dial("unix", testkit.StartRedis(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}
