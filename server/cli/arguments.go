package cli

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Arrange rewrites arguments in the style of redis-server and redis-cli to what kong expects:
//
//	kindred redis.conf --port 7000  kindred serve redis.conf --port 7000
//	kindred -v, kindred --version   kindred version
//	kindred status -h HOST -p 7000  kindred status --host HOST -p 7000
//	kindred serve redis-server      kindred serve, for commands written for Redis containers
//
// If KINDRED_CONFIG names a file, it is the default configuration file of serve.
func Arrange(args []string) []string {
	if len(args) == 0 {
		return args
	}
	versions := []string{"-v", "--version"}
	switch first := args[0]; {
	case slices.Contains(versions, first), first == "serve" && len(args) == 2 && slices.Contains(versions, args[1]):
		return []string{"version"}
	case first == "help":
		return []string{"--help"}
	case first == "--help":
		return args
	case first == "serve":
		return append([]string{first}, serveArguments(args[1:])...)
	case first == "-" || first == "-p" || strings.HasPrefix(first, "--") || strings.ContainsAny(first, "./"):
		return append([]string{"serve"}, serveArguments(args)...)
	}
	out := slices.Clone(args)
	for i, arg := range out {
		if arg == "--" {
			break
		}
		if arg == "-h" && i+1 < len(out) && !strings.HasPrefix(out[i+1], "-") {
			out[i] = "--host" // without a value, -h means help
		}
	}
	return out
}

// configurationFile is the environment variable for the default configuration file. The container image sets it.
const configurationFile = "KINDRED_CONFIG"

// serveArguments drops a leading redis-server or valkey-server, and adds the default configuration file if none is
// named.
func serveArguments(args []string) []string {
	if len(args) > 0 && (args[0] == "redis-server" || args[0] == "valkey-server") {
		args = args[1:]
	}
	file := os.Getenv(configurationFile)
	if file == "" || (len(args) > 0 &&
		(!strings.HasPrefix(args[0], "-") || slices.Contains([]string{"-", "-h", "--help"}, args[0]))) {
		return args
	}
	return append([]string{file}, args...)
}

const (
	defaultHost = "127.0.0.1"
	defaultPort = "6379"
)

// address completes server, which may lack the host, the port or both. host and port, from -h and -p, override it.
func address(server, host string, port int) string {
	given, number := server, defaultPort
	if h, p, err := net.SplitHostPort(server); err == nil {
		given, number = h, p
	} else if _, err := strconv.ParseUint(server, 10, 16); err == nil {
		given, number = "", server
	}
	if host != "" {
		given = host
	}
	if given == "" {
		given = defaultHost
	}
	if port != 0 {
		number = strconv.Itoa(port)
	}
	given = strings.Trim(given, "[]")
	if _, err := netip.ParseAddr(given); err != nil && strings.Contains(given, ":") {
		return server // it is neither a name nor an address
	}
	return net.JoinHostPort(given, number)
}
