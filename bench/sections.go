package main

import (
	"fmt"
	"io"
	"strings"
)

// measureSections measures the tables that have servers of their own, and returns them as a part of the page.
func (f *fleet) measureSections() (string, error) {
	var b strings.Builder
	for _, s := range []struct {
		title, method string
		measure       func(io.Writer) error
	}{
		{"Stalls", "One new node under full load at P16, one load after the other. A stall is a commit of more than 20 ms, as `INFO` counts them.\n" +
			"The longest is that since the start. The last column is of redis-benchmark, for the node and for redis-server:", f.measureStalls},
		{"Parts of long strings", "One client, one command after the other, medians. One node, and redis-server:", f.measureParts},
		{"Messages", "redis-benchmark publishes 100 bytes, -c 50, and a program counts what all subscribers of one channel have got.\n" +
			"The peer of one node is redis-server, and of three nodes a Redis Cluster. Medians:", f.measureMessages},
		{"TLS", "One node and redis-server, both over TLS:", f.measureTLS},
	} {
		fmt.Println("measuring:", s.title)
		fmt.Fprintf(&b, "\n## %s\n%s\n\n", s.title, s.method)
		err := f.clear()
		if err == nil {
			err = s.measure(&b)
		}
		if err != nil {
			return b.String(), fmt.Errorf("%s: %w", s.title, err)
		}
	}
	return b.String(), nil
}
