package server

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/server/config"
)

// TestSeeds has nodes find themselves in join, also by a name where they are advertised by an address.
func TestSeeds(t *testing.T) {
	machine, err := os.Hostname()
	if err != nil {
		t.Skip(err)
	}
	for _, c := range []struct {
		join    string
		others  []string
		founder bool
	}{
		{"127.0.0.1:7000", nil, true},
		{"localhost:7000,127.0.0.1:7001", []string{"127.0.0.1:18001"}, true},
		{machine + ":7000,127.0.0.1:7001", []string{"127.0.0.1:18001"}, true},
		{machine + ":7001", []string{machine + ":18001"}, false},
		// A name with an empty label is invalid, so no DNS query is sent.
		{"127.0.0.2:7000,nobody..invalid:7000", []string{"127.0.0.2:18000", "nobody..invalid:18000"}, false},
	} {
		loaded, err := config.Load([]string{"--port", "7000", "--secret", "s", "--join", c.join}, strings.NewReader(""))
		if err != nil {
			t.Fatal(err)
		}
		all, founder := seeds(&loaded.Config, "127.0.0.1")
		if others, _ := gossipOf(all); !slices.Equal(others, c.others) || founder != c.founder {
			t.Errorf("%s: others %v, founder %v", c.join, others, founder)
		}
	}
}
