package main

import (
	"fmt"
	"net"
	"time"
)

// memoryResult holds the memory figures that the brief form lacks.
type memoryResult struct {
	idle        int64 // increase due to the idle connections
	connections int
	peakKindred int64 // of the node that served the rows
	peakRedis   int64
}

// measureMemory reads the peaks of the rows, and measures idle connections on a fresh node.
func (f *fleet) measureMemory() (m memoryResult, err error) {
	m.connections = 10_000
	if f.short || f.only != "" {
		m.connections = 200
	}
	m.peakKindred, err = f.kindred.memory("VmHWM")
	if err != nil {
		return m, err
	}
	m.peakRedis, err = f.redis.memory("VmHWM")
	if err != nil {
		return m, err
	}
	s, err := f.startNode(f.settings.kindred, f.base+210, "--maxclients", "20000")
	defer s.stop()
	if err != nil {
		return m, err
	}
	m.idle, err = idleCost(s.processes[0], m.connections)
	return m, err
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
