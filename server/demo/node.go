package demo

import (
	"bufio"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/server"
	"github.com/kindredkv/kindred/server/config"
)

// The control commands that the demo sends to a node, one per line.
const (
	controlCut  = "cut"
	controlHeal = "mend"
)

// Serve runs a demo node with the arguments of `kindred serve`, reading commands from control. EOF on control means
// that the demo has exited, for whatever reason: the node removes the temporary directory folder, if not empty, and
// exits immediately.
func Serve(args []string, control io.Reader, folder string, stderr io.Writer, version string) error {
	f := newFence()
	go func() {
		for lines := bufio.NewScanner(control); lines.Scan(); {
			switch lines.Text() {
			case controlCut:
				f.set(false)
			case controlHeal:
				f.set(true)
			}
		}
		// The nodes still run, so one may create a file in a directory that has just been emptied.
		for tries := 0; os.RemoveAll(folder) != nil && tries < 10; tries++ {
		}
		os.Exit(0)
	}()
	seams := func(c *config.Config) (server.Seams, error) {
		s := server.SystemSeams()
		ports := []string{strconv.Itoa(c.PeerPort()), strconv.Itoa(c.Port + regionOffset)}
		s.Network = fenced{transport.TCP{}, f, ports}
		gossip, err := newGossip(f, host, c.GossipPort())
		// The previous process, or another program's connection, may hold the port briefly.
		for tries := 0; err != nil && tries < 30; tries++ {
			time.Sleep(100 * time.Millisecond)
			gossip, err = newGossip(f, host, c.GossipPort())
		}
		s.Gossip = gossip
		return s, err
	}
	return server.RunOn(seams, args, strings.NewReader(""), stderr, version)
}

// host is the address of all the demo's listeners.
const host = "127.0.0.1"
