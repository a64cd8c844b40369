package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

// program is a server that Kindred is compared with.
type program struct {
	name string // the product, and the version that the program reports
	path string
}

// programs are the peers that this machine has.
type programs struct {
	servers []program // Redis and Valkey; tables with a single peer use the first
	kvrocks []program // none or one
	etcd    []program // none or one
	missing []peer
}

// peer is a program that the benchmarks look for.
type peer struct{ name, variable, fallback string }

var (
	redis8Peer  = peer{"Redis 8.8", "KINDRED_REDIS8", ""}
	valkeyPeer  = peer{"Valkey 9.1", "KINDRED_VALKEY", ""}
	redis7Peer  = peer{"Redis 7.0", "KINDRED_REDIS7", "redis-server"}
	kvrocksPeer = peer{"Kvrocks", "KINDRED_KVROCKS", ""}
	etcdPeer    = peer{"etcd", "KINDRED_ETCD", "etcd"}
)

var version = regexp.MustCompile(`\d+\.\d+\.\d+`)

// findPrograms looks for the peers as the tests do. A variable that names no working program is an error.
func findPrograms() (p programs, err error) {
	for _, wanted := range []struct {
		peer
		list *[]program
	}{
		{redis8Peer, &p.servers}, {valkeyPeer, &p.servers}, {redis7Peer, &p.servers},
		{kvrocksPeer, &p.kvrocks}, {etcdPeer, &p.etcd},
	} {
		named := os.Getenv(wanted.variable)
		path := cmp.Or(named, wanted.fallback)
		out, err := exec.Command(path, "--version").Output()
		switch {
		case err == nil:
			name := fmt.Sprintf("%s %s", strings.Fields(wanted.name)[0], version.Find(out))
			*wanted.list = append(*wanted.list, program{name, path})
		case named != "":
			return p, fmt.Errorf("%s: %w", wanted.variable, err)
		default:
			p.missing = append(p.missing, wanted.peer)
		}
	}
	if len(p.servers) == 0 {
		return p, errors.New("no peer to compare with: " + listPeers(p.missing))
	}
	return p, nil
}

// valkey returns Valkey, or the first server if Valkey is missing.
func (p programs) valkey() program {
	for _, s := range p.servers {
		if strings.HasPrefix(s.name, "Valkey") {
			return s
		}
	}
	return p.servers[0]
}

// missingOf returns those of some peers that this machine lacks.
func (p programs) missingOf(peers []peer) []peer {
	return slices.DeleteFunc(slices.Clone(peers), func(one peer) bool { return !slices.Contains(p.missing, one) })
}

// missingText returns a line that names the missing peers, if any.
func missingText(missing []peer) string {
	if len(missing) == 0 {
		return ""
	}
	return "Missing peers: " + listPeers(missing) + ".\n"
}

func listPeers(peers []peer) string {
	var all []string
	for _, p := range peers {
		all = append(all, fmt.Sprintf("%s (set `%s`)", p.name, p.variable))
	}
	return strings.Join(all, ", ")
}
