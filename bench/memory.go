package main

import (
	"fmt"
	"net"
	"path/filepath"
	"time"
)

// memoryResult holds the memory and startup figures.
type memoryResult struct {
	resident    int64 // with a million values and maxmemory 256mb, settled
	peak        int64
	idle        int64 // increase due to the idle connections
	connections int
	start       time.Duration // time to the first reply, with a million keys
	values      int
	peakKindred int64 // of the node that served the rows
	peakRedis   int64
}

// measureMemory populates a fresh node and measures its memory.
func (f *fleet) measureMemory() (m memoryResult, err error) {
	m.values, m.connections = 1_000_000, 10_000
	if f.short || f.only != "" {
		m.values, m.connections = 20_000, 200
	}
	m.peakKindred, err = f.kindred.memory("VmHWM")
	if err != nil {
		return m, err
	}
	m.peakRedis, err = f.redis.memory("VmHWM")
	if err != nil {
		return m, err
	}
	if err := f.measureIdle(&m); err != nil {
		return m, err
	}
	port, dir := f.base+200, filepath.Join(f.dir, "memory")
	args := kindredArgs(port, filepath.Join(dir, "data"), "--maxmemory", "256mb", "--maxclients", "20000")
	p, err := f.launch(dir, port, f.settings.kindred, args...)
	defer func() { p.stop() }()
	if err != nil {
		return m, err
	}
	s := &system{name: "kindred with maxmemory", processes: []*process{p}, port: port}
	// n random writes to n keys leave about a third of them unwritten; 3n writes leave 5%.
	fill := load{test: "set", pipeline: 16, requests: 3 * m.values, clients: 50}
	if _, err := fill.run(s, port, false); err != nil {
		return m, err
	}
	time.Sleep(3 * time.Second)
	m.resident, err = p.memory("VmRSS")
	if err != nil {
		return m, err
	}
	m.peak, err = p.memory("VmHWM")
	if err != nil {
		return m, err
	}
	p.stop()
	begin := time.Now()
	p, err = f.launch(dir, port, f.settings.kindred, args...)
	if err != nil {
		return m, err
	}
	m.start = time.Since(begin)
	return m, nil
}

// measureIdle measures the memory of idle connections on a fresh node.
func (f *fleet) measureIdle(m *memoryResult) error {
	port, dir := f.base+210, filepath.Join(f.dir, "idle")
	p, err := f.launch(dir, port, f.settings.kindred,
		kindredArgs(port, filepath.Join(dir, "data"), "--maxclients", "20000")...)
	defer func() { p.stop() }()
	if err != nil {
		return err
	}
	m.idle, err = idleCost(p, m.connections)
	return err
}

// idleCost returns the process's memory growth for connections that have sent one command each.
func idleCost(p *process, connections int) (int64, error) {
	before, err := p.memory("VmRSS")
	if err != nil {
		return 0, err
	}
	for range connections {
		c, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", p.port))
		if err != nil {
			return 0, err
		}
		defer c.Close()
		if _, err := c.Write([]byte("PING\r\n")); err != nil {
			return 0, err
		}
		var pong [7]byte
		if _, err := c.Read(pong[:]); err != nil {
			return 0, err
		}
	}
	time.Sleep(2 * time.Second)
	after, err := p.memory("VmRSS")
	return after - before, err
}
