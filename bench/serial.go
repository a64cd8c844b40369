package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/kindredkv/kindred/engine/object"
)

func (f *fleet) serialNodes() []contestant {
	return f.kindreds("", 0, func(path string, port int) (*system, error) {
		return f.startNodes(path, port, 3, "--serial-keys", "lock:*")
	})
}

// serialLocks compares locks on serial keys with etcd's. Both sync every write on a majority of three nodes.
func (f *fleet) serialLocks() contest {
	c := contest{title: "Serial locks", interleaved: true, peers: []peer{etcdPeer}}
	if len(f.etcd) == 0 {
		c.skipped = "etcd is missing"
		return c
	}
	c.contestants = append(f.serialNodes(), contestant{name: f.etcd[0].name, peer: true, start: f.startEtcd})
	c.rounds = []round{{
		f.lockRate("1 client", 0, 1, "commands"), f.lockRate("50 clients", 3, 50, "commands"),
		f.lockRate("50 clients, released by a script", 3, 50, "script"),
	}}
	return c
}

func (f *fleet) startEtcd() (*system, error) {
	s := &system{name: "etcd"}
	url := func(offset int) string { return fmt.Sprint("http://127.0.0.1:", f.base+offset) }
	members := fmt.Sprintf("0=%s,1=%s,2=%s", url(30), url(31), url(32))
	for i := range 3 {
		dir := filepath.Join(f.dir, fmt.Sprint("etcd-", i))
		p, err := f.spawn(dir, f.base+20+i, f.etcd[0].path,
			"--name", strconv.Itoa(i), "--data-dir", filepath.Join(dir, "data"), "--log-level", "error",
			"--listen-client-urls", url(20+i), "--advertise-client-urls", url(20+i),
			"--listen-peer-urls", url(30+i), "--initial-advertise-peer-urls", url(30+i), "--initial-cluster", members)
		if err != nil {
			return s, err
		}
		s.processes = append(s.processes, p)
	}
	return s, nil // its client waits for the election
}

func (f *fleet) lockRate(name string, aim float64, clients int, how string) step {
	measure := func(s *system) (float64, error) {
		args := []string{"-clients", strconv.Itoa(clients), "-for", fmt.Sprint(f.scale(1000), "ms"), how}
		if s.name == "etcd" {
			args[len(args)-1] = "etcd"
		}
		for _, p := range s.processes {
			args = append(args, fmt.Sprint("127.0.0.1:", p.port))
		}
		cmd := exec.Command("go", append([]string{"run", "-C", "bench/lockload", "."}, args...)...)
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		if err != nil {
			return 0, err
		}
		return strconv.ParseFloat(strings.TrimSpace(string(out)), 64)
	}
	c := column{table: "locks taken and released per second", name: name, aim: aim}
	return step{column: c, measure: measure, bursts: 4, defersNothing: true}
}

// serialFailover measures how long the clients of two nodes wait when the third fails.
func (f *fleet) serialFailover() contest {
	fault := func(name string, aim float64, signal syscall.Signal) round {
		c := column{table: "longest command, ms", name: name, smaller: true, absolute: true, aim: aim}
		return round{{column: c, measure: func(s *system) (float64, error) { return longestSerialCommand(s, signal) }}}
	}
	return contest{title: "Failover of serial keys", contestants: f.serialNodes(), rounds: []round{
		fault("no fault", 0, 0), fault("kill -9", 100, syscall.SIGKILL), fault("SIGSTOP", 250, syscall.SIGSTOP),
	}}
}

// longestSerialCommand increments a key of every slot twice, and signals a node just after the second pass has begun.
func longestSerialCommand(s *system, signal syscall.Signal) (float64, error) {
	keys := make([]string, object.Slots)
	for i, found := 0, 0; found < len(keys); i++ {
		if key := fmt.Sprint("lock:", i); keys[object.SlotOf(key)] == "" {
			keys[object.SlotOf(key)] = key
			found++
		}
	}
	if _, err := incrementAll(s.processes[:2], keys, 1); err != nil {
		return 0, err
	}
	signalled := make(chan error, 1)
	time.AfterFunc(100*time.Millisecond, func() { signalled <- s.processes[2].cmd.Process.Signal(signal) })
	longest, err := incrementAll(s.processes[:2], keys, 2)
	return longest.Seconds() * 1000, errors.Join(err, <-signalled)
}

// incrementAll has 16 clients increment each key once, checks the results, and returns the longest latency.
func incrementAll(nodes []*process, keys []string, want int64) (time.Duration, error) {
	const clients = 16
	var longest [clients]time.Duration
	var errs [clients]error
	var running sync.WaitGroup
	for i := range clients {
		running.Go(func() {
			c := connect(nodes[i%len(nodes)].port)
			defer c.Close()
			for k := i; k < len(keys) && errs[i] == nil; k += clients {
				began := time.Now()
				if got, err := c.Incr(context.Background(), keys[k]).Result(); got != want {
					errs[i] = errors.Join(fmt.Errorf("%s is %d, want %d", keys[k], got, want), err)
				}
				longest[i] = max(longest[i], time.Since(began))
			}
		})
	}
	running.Wait()
	return slices.Max(longest[:]), errors.Join(errs[:]...)
}
