package cli

import (
	"cmp"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/server/config"
)

// running is the configuration of the node that runs on this machine, or in this container, with this program. It is nil when there is none,
// when there are several, and when it cannot be read again.
func running() *config.Config {
	self, err := os.Readlink("/proc/self/exe")
	if err != nil {
		return nil
	}
	folders, _ := filepath.Glob("/proc/[0-9]*") // the pattern is right
	var found []string
	var args []string
	for _, folder := range folders {
		program, err := os.Readlink(filepath.Join(folder, "exe"))
		if err != nil || program != self {
			continue // of another user, or another program
		}
		line, _ := os.ReadFile(filepath.Join(folder, "cmdline"))
		if serving := nodeArguments(string(line)); serving != nil {
			found, args = append(found, folder), serving
		}
	}
	// Relative paths of its configuration begin where it runs. This process needs its own directory for nothing else.
	if len(found) != 1 || os.Chdir(filepath.Join(found[0], "cwd")) != nil {
		return nil
	}
	loaded, err := config.Load(args, strings.NewReader(""))
	if err != nil {
		return nil
	}
	return &loaded.Config
}

// nodeArguments are those of serve in a command line as /proc has it; nil for other subcommands.
func nodeArguments(line string) []string {
	args := strings.Split(strings.TrimSuffix(line, "\x00"), "\x00")
	if args = Arrange(args[1:]); len(args) == 0 || args[0] != "serve" {
		return nil
	}
	return append([]string{}, args[1:]...)
}

// local is where a port of a node is reached from its own machine.
func local(c *config.Config, port int) string {
	host := c.Addresses()[0].Host
	switch host {
	case "0.0.0.0":
		host = defaultHost
	case "::":
		host = "::1"
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// askRunning has the command ask the node that runs here: its HTTP port, or where it has none its client port, with its password.
func (c *HealthCommand) askRunning(node *config.Config) {
	switch {
	case node == nil:
		c.URL = defaultHealthURL
	case node.HTTPPort() == 0:
		c.Server = local(node, node.BasePort())
		c.Password = cmp.Or(c.password(), string(node.RequirePass))
	default:
		c.URL = "http://" + local(node, node.HTTPPort()) + "/readyz"
	}
	if c.Watch && c.URL != "" {
		c.URL += "?strict" // who waits is about to stop the next node
	}
}
