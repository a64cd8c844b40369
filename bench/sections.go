package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
)

// measureSections measures the tables that start their own servers, and returns them as Markdown.
func (f *fleet) measureSections() (string, error) {
	var b strings.Builder
	if err := f.clear(); err != nil {
		return "", err
	}
	failed := f.measureBrief(&b, briefSections+","+longSections)
	for _, s := range []struct {
		title, method string
		measure       func(io.Writer) error
	}{
		{"Stalls", "The loads run one after another at P16 on one fresh node. A stall is a commit that takes more\n" +
			"than 20 ms, as counted by `INFO`. The longest commit is the maximum since the node started.\n" +
			"The last column is the latency that redis-benchmark measured:", f.measureStalls},
		{"Parts of long strings", "Median latency for one sequential client, on one node and on Redis:",
			f.measureParts},
		{"Messages",
			"redis-benchmark publishes 100-byte messages on 50 connections, and the benchmark counts deliveries\n" +
				"to all subscribers of one channel. The peer is Redis for one node, and a Redis Cluster for\n" +
				"three. Figures are medians:", f.measureMessages},
		{"TLS", "One node and Redis, both over TLS:", f.measureTLS},
	} {
		fmt.Println("measuring:", s.title)
		fmt.Fprintf(&b, "\n## %s\n%s\n\n", s.title, s.method)
		err := f.clear()
		if err == nil {
			err = s.measure(&b)
		}
		if err != nil {
			return b.String(), errors.Join(failed, fmt.Errorf("%s: %w", s.title, err))
		}
	}
	return b.String(), failed
}
