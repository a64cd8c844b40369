package main

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"
)

// exchange is a sequence of commands that counts as one request, such as a transaction. redis-benchmark can only repeat
// a single command, so exchanges have their own client.
type exchange struct {
	commands []string // space-separated arguments; __rand_int__ has one value per exchange
	lines    int      // total lines in the replies
}

// transaction is a MULTI of five commands on one slot.
var transaction = &exchange{
	commands: []string{
		"MULTI", "SET {__rand_int__}:value v", "INCR {__rand_int__}:counter", "HSET {__rand_int__}:hash field v",
		"SADD {__rand_int__}:set member",
		"EXPIRE {__rand_int__}:value 1000", "EXEC",
	},
	lines: 1 + 5 + 1 + 5,
}

// crossSlotTransaction is the same transaction on keys of several slots.
var crossSlotTransaction = &exchange{
	commands: []string{
		"MULTI", "SET value:__rand_int__ v", "INCR counter:__rand_int__", "HSET hash:__rand_int__ field v",
		"SADD set:__rand_int__ member",
		"EXPIRE value:__rand_int__ 1000", "EXEC",
	},
	lines: transaction.lines,
}

// appendTo appends the encoded commands, substituting random for __rand_int__.
func (x *exchange) appendTo(b []byte, random int) []byte {
	for _, command := range x.commands {
		args := bytes.Fields(bytes.ReplaceAll([]byte(command), []byte("__rand_int__"),
			fmt.Appendf(nil, "%012d", random)))
		b = fmt.Appendf(b, "*%d\r\n", len(args))
		for _, arg := range args {
			b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(arg), arg)
		}
	}
	return b
}

// exchangeTimeout bounds one pipeline of exchanges.
const exchangeTimeout = time.Minute

// prepared is the number of pipelines that each client encodes in advance and then cycles through.
const prepared = 64

// run sends a load of exchanges. As in redis-benchmark, a request's latency is that of its pipeline.
func (x *exchange) run(l load, address string) (o outcome, err error) {
	each := max(1, l.requests/l.clients/l.pipeline)
	took, failed := make([][]time.Duration, l.clients), make([]error, l.clients)
	var ready, done sync.WaitGroup
	begin := make(chan struct{})
	for i := range l.clients {
		ready.Add(1)
		done.Go(func() {
			pipelines := make([][]byte, prepared)
			for j := range pipelines {
				for range l.pipeline {
					pipelines[j] = x.appendTo(pipelines[j], rand.IntN(l.random))
				}
			}
			c, err := net.Dial("tcp", address)
			ready.Done()
			failed[i] = err
			if err != nil {
				return
			}
			defer c.Close()
			<-begin
			first := time.Now().Add(l.interval * time.Duration(i) / time.Duration(l.clients))
			for j := 0; j < each && failed[i] == nil; j++ {
				time.Sleep(time.Until(first.Add(time.Duration(j) * l.interval)))
				start := time.Now()
				failed[i] = x.send(c, pipelines[j%prepared], l.pipeline)
				took[i] = append(took[i], time.Since(start))
			}
		})
	}
	ready.Wait()
	start := time.Now()
	close(begin)
	done.Wait()
	seconds := time.Since(start).Seconds()
	all := slices.Concat(took...)
	slices.Sort(all)
	of := func(q float64) float64 { return quantile(all, q).Seconds() * 1000 }
	return outcome{
		rate: float64(len(all)*l.pipeline) / seconds, p50: of(0.5), p99: of(0.99), p999: of(0.999),
	}, errors.Join(failed...)
}

// send sends a pipeline, and reads its replies.
func (x *exchange) send(c net.Conn, pipeline []byte, n int) error {
	if err := c.SetDeadline(time.Now().Add(exchangeTimeout)); err != nil {
		return err
	}
	if _, err := c.Write(pipeline); err != nil {
		return err
	}
	var capacity [16 << 10]byte
	for lines := n * x.lines; lines > 0; {
		got, err := c.Read(capacity[:])
		if err != nil {
			return err
		}
		if reply := capacity[:got]; reply[0] == '-' || bytes.Contains(reply, []byte("\n-")) {
			return fmt.Errorf("the server answered with errors: %.200q", reply)
		}
		lines -= bytes.Count(capacity[:got], []byte("\n"))
	}
	return nil
}
