package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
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
	missing []string
}

var version = regexp.MustCompile(`\d+\.\d+\.\d+`)

// findPrograms looks for the peers as the tests do. A variable that names no working program is an error.
func findPrograms() (p programs, err error) {
	for _, wanted := range []struct {
		name, variable, fallback string
		list                     *[]program
	}{
		{"Redis 8.8", "KINDRED_REDIS8", "", &p.servers}, {"Valkey 9.1", "KINDRED_VALKEY", "", &p.servers},
		{"Redis 7.0", "KINDRED_REDIS7", "redis-server", &p.servers}, {"Kvrocks", "KINDRED_KVROCKS", "", &p.kvrocks},
		{"etcd", "KINDRED_ETCD", "etcd", &p.etcd},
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
			p.missing = append(p.missing, fmt.Sprintf("%s (set `%s`)", wanted.name, wanted.variable))
		}
	}
	if len(p.servers) == 0 {
		return p, errors.New("no peer to compare with: " + strings.Join(p.missing, ", "))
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

// missingText returns a line that names the missing peers, if any.
func (p programs) missingText() string {
	if len(p.missing) == 0 {
		return ""
	}
	return "Missing peers: " + strings.Join(p.missing, ", ") + ".\n"
}
