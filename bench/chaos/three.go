//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
)

// startThree starts a cluster for a measurement, and returns the process of its last node.
func startThree(binary string, dirs [3]string, serialKeys string) (net *network, last *os.Process, err error) {
	net, err = newNetwork()
	for node := 0; err == nil && node < len(dirs); node++ {
		cmd := exec.Command("nsenter", "--net="+netnsPath(node), binary, "serve",
			"--bind", address(node), "--port", fmt.Sprint(regionPort), "--dir", dirs[node],
			"--protected-mode", "no", "--secret", dirs[0], "--serial-keys", serialKeys,
			"--join", fmt.Sprint(address(0), ":", regionPort))
		err = errors.Join(net.add(node), cmd.Start())
		last = cmd.Process
	}
	return net, last, err
}

// awaitThree waits until that cluster is healthy.
func awaitThree() (err error) {
	for node := 0; err == nil && node < 3; node++ {
		err = awaitNode(node, 0, "members_alive:3", "node_state:member", "ring_changing:0")
	}
	return err
}
