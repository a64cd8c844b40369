package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// system is a server or cluster under test: its processes and its client address.
type system struct {
	name      string
	host      string // "" for this machine
	processes []*process
	port      int
	cluster   bool // clients use the cluster protocol
}

// external reports whether the system is run by the user rather than by this program.
func (s *system) external() bool { return len(s.processes) == 0 }

func (s *system) cpu() (sum time.Duration, err error) {
	for _, p := range s.processes {
		t, err := p.cpu()
		if err != nil {
			return 0, err
		}
		sum += t
	}
	return sum, nil
}

func (s *system) memory(line string) (sum int64, err error) {
	for _, p := range s.processes {
		n, err := p.memory(line)
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// parsePeer parses NAME=HOST:PORT, the address of an external server. Its CPU time cannot be measured.
func parsePeer(text string) (*system, error) {
	name, address, _ := strings.Cut(text, "=")
	host, port, err := net.SplitHostPort(address)
	number, portErr := strconv.ParseUint(port, 10, 16)
	if name == "" || err != nil || portErr != nil || number == 0 {
		return nil, fmt.Errorf("%q is not NAME=HOST:PORT", text)
	}
	return &system{name: name, host: host, port: int(number)}, nil
}

// fleet holds all systems of a run.
type fleet struct {
	settings
	programs
	dir string

	redis, redisCluster, kindred, kindredThree *system
	otherServers                               []*system // the single peers besides redis
	testClusters                               int       // number of testClusters started

	mu      sync.Mutex // guards the fields below
	started []*process
	closed  bool
}

// launch starts a process, and waits until it answers PING.
func (f *fleet) launch(dir string, port int, name string, args ...string) (*process, error) {
	p, err := f.spawn(dir, port, name, args...)
	if err != nil {
		return p, err
	}
	return p, p.await()
}

// spawn starts a process. close stops it, if nothing else has.
func (f *fleet) spawn(dir string, port int, name string, args ...string) (*process, error) {
	f.mu.Lock()
	if f.closed {
		f.mu.Unlock()
		return nil, errors.New("interrupted")
	}
	p, err := start(dir, port, name, args...)
	if p != nil {
		f.started = append(f.started, p)
	}
	f.mu.Unlock()
	return p, err
}

func (s *system) stop() {
	if s == nil {
		return
	}
	for _, p := range s.processes {
		p.stop()
	}
}

// systems returns the systems that start starts, and the external peers.
func (f *fleet) systems() []*system {
	return slices.Concat([]*system{f.redis, f.redisCluster, f.kindred, f.kindredThree}, f.otherServers, f.peers)
}

// stop stops what start has started.
func (f *fleet) stop() {
	for _, s := range f.systems() {
		s.stop()
	}
}

// close stops every launched process. The interrupt handler and the normal exit may both call it; each call returns
// once all have stopped.
func (f *fleet) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	for _, p := range f.started {
		p.stop()
	}
	_ = os.RemoveAll(f.dir)
}

// clear kills every launched process and removes its files.
func (f *fleet) clear() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range f.started {
		_ = p.kill() // it may have ended
	}
	f.started = nil
	if f.closed {
		return errors.New("interrupted")
	}
	return errors.Join(os.RemoveAll(f.dir), os.Mkdir(f.dir, 0o700))
}

func (f *fleet) start() error {
	for _, begin := range []func() error{f.startRedis, f.startRedisCluster, f.startKindred, f.startKindredThree} {
		if err := begin(); err != nil {
			return err
		}
	}
	for i, p := range f.servers[1:] {
		s, err := f.startServer(p, f.base+1+i)
		if err != nil {
			return err
		}
		f.otherServers = append(f.otherServers, s)
	}
	return nil
}

// startSingle starts a system of one process.
func (f *fleet) startSingle(p program, dir string, port int, args ...string) (*system, error) {
	started, err := f.launch(dir, port, p.path, args...)
	return &system{name: p.name, port: port, processes: []*process{started}}, err
}

// redisArgs configures redis-server with Kindred's default durability: an append-only file, synced once a second.
func redisArgs(port int, dir string, more ...string) []string {
	return append([]string{
		"--port", strconv.Itoa(port), "--dir", dir, "--save", "", "--appendonly", "yes", "--appendfsync", "everysec",
	}, more...)
}

// startServer starts one Redis or Valkey.
func (f *fleet) startServer(p program, port int, more ...string) (*system, error) {
	dir := filepath.Join(f.dir, fmt.Sprint("redis-", port))
	return f.startSingle(p, dir, port, redisArgs(port, dir, more...)...)
}

func (f *fleet) startRedis() (err error) {
	f.redis, err = f.startServer(f.servers[0], f.base)
	return err
}

func (f *fleet) startRedisCluster() (err error) {
	f.redisCluster, err = f.startRedisNodes(f.base+10, 1)
	return err
}

// startRedisNodes starts a Redis Cluster of three masters, the first three processes, with some replicas each.
func (f *fleet) startRedisNodes(first, replicas int, more ...string) (*system, error) {
	s := &system{name: fmt.Sprintf("%s Cluster 3+%d", f.servers[0].name, 3*replicas), port: first, cluster: true}
	create := []string{"--cluster", "create"}
	for i := range 3 + 3*replicas {
		port := first + i
		node, err := f.startServer(f.servers[0], port, append(more, "--cluster-enabled", "yes")...)
		s.processes = append(s.processes, node.processes...)
		if err != nil {
			return s, err
		}
		create = append(create, fmt.Sprint("127.0.0.1:", port))
	}
	create = append(create, "--cluster-replicas", strconv.Itoa(replicas), "--cluster-yes")
	if out, err := exec.Command("redis-cli", create...).CombinedOutput(); err != nil {
		return s, fmt.Errorf("create the Redis Cluster: %w\n%s", err, out)
	}
	return s, s.awaitCluster(0)
}

// awaitCluster waits until every node reports cluster_state:ok, on its port plus an offset.
func (s *system) awaitCluster(offset int) error {
	began := time.Now()
	for _, p := range s.processes {
		c := connect(p.port + offset)
		defer c.Close()
		for !strings.HasPrefix(c.ClusterInfo(context.Background()).Val(), "cluster_state:ok") {
			if time.Since(began) > 30*time.Second {
				return fmt.Errorf("the cluster on port %d is not ready", p.port+offset)
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
	time.Sleep(time.Second) // let the nodes agree on the slots
	return nil
}

// kindredArgs sets only the port, the directory and the log level.
func kindredArgs(port int, dir string, more ...string) []string {
	return append([]string{"serve", "--port", strconv.Itoa(port), "--dir", dir, "--loglevel", "warning"}, more...)
}

// startNode starts one Kindred.
func (f *fleet) startNode(path string, port int, more ...string) (*system, error) {
	dir := filepath.Join(f.dir, fmt.Sprint("kindred-", port))
	return f.startSingle(program{"kindred", path}, dir, port, kindredArgs(port, filepath.Join(dir, "data"), more...)...)
}

func (f *fleet) startKindred() (err error) {
	f.kindred, err = f.startNode(f.settings.kindred, f.base+100)
	return err
}

func (f *fleet) startKindredThree() (err error) {
	f.kindredThree, err = f.startClusterPorts(f.settings.kindred, f.base+110)
	return err
}

// startClusterPorts starts three nodes for clients of the cluster protocol.
func (f *fleet) startClusterPorts(path string, port int) (*system, error) {
	s, err := f.startNodes(path, port, 3)
	if err != nil {
		return s, err
	}
	s.port, s.cluster = s.port+1000, true
	return s, s.awaitCluster(1000)
}

// startNodes starts a Kindred cluster.
func (f *fleet) startNodes(path string, port, n int, more ...string) (*system, error) {
	s := &system{name: fmt.Sprint("kindred ×", n), port: port}
	for i := range n {
		var join []string
		if i > 0 {
			join = []string{"--join", fmt.Sprint("127.0.0.1:", port)}
		}
		node, err := f.startNode(path, port+i, append(join, more...)...)
		s.processes = append(s.processes, node.processes...)
		if err != nil {
			return s, err
		}
	}
	for i := range n {
		if err := awaitReady(port+i+3000, 30*time.Second); err != nil {
			return s, err
		}
	}
	return s, nil
}
