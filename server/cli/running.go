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

// running returns the configuration of the node that runs this executable on this machine or in this container. It
// returns nil if there is none or several, or if the configuration cannot be reloaded.
func running() *config.Config {
	self, err := os.Readlink("/proc/self/exe")
	if err != nil {
		return nil
	}
	folders, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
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
	// Relative paths in the configuration depend on the node's working directory. This process does not need its own.
	if len(found) != 1 || os.Chdir(filepath.Join(found[0], "cwd")) != nil {
		return nil
	}
	loaded, err := config.Load(args, strings.NewReader(""))
	if err != nil {
		return nil
	}
	return &loaded.Config
}

// nodeArguments returns the arguments of serve from a /proc command line, or nil for other subcommands.
func nodeArguments(line string) []string {
	args := strings.Split(strings.TrimSuffix(line, "\x00"), "\x00")
	args = Arrange(args[1:])
	if len(args) == 0 || args[0] != "serve" {
		return nil
	}
	return append([]string{}, args[1:]...)
}

// local returns the address of a node's port as seen from its own machine.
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

// targetRunning points the command at the local node: at its HTTP port, or else at its client port with its password.
func (c *HealthCommand) targetRunning(node *config.Config) {
	switch {
	case node == nil:
		c.URL = defaultHealthURL
	case node.HTTPPort() == 0:
		c.Server = local(node, node.BasePort())
		c.Password = cmp.Or(c.password(), string(node.RequirePass))
	default:
		c.URL = "http://" + local(node, node.HTTPPort()) + "/readyz"
	}
}
