package cli

import (
	"slices"
	"testing"

	"github.com/kindredkv/kindred/server/config"
)

func TestNodeArguments(t *testing.T) {
	for line, want := range map[string][]string{
		"/kindred\x00serve\x00":                     {},
		"/kindred\x00serve\x00--port\x007000\x00":   {"--port", "7000"},
		"/kindred\x00redis.conf\x00--dir\x00\x00":   {"redis.conf", "--dir", ""},
		"/kindred\x00health\x00":                    nil,
		"/kindred\x00status\x00-s\x00host:7000\x00": nil,
		"/kindred\x00":                              nil,
		"":                                          nil,
	} {
		if got := nodeArguments(line); !slices.Equal(got, want) || (got == nil) != (want == nil) {
			t.Errorf("%q has the arguments %q, want %q", line, got, want)
		}
	}
}

func TestHealthOfRunningNode(t *testing.T) {
	for _, tc := range []struct {
		flags                 []string
		url, server, password string
	}{
		{nil, "http://127.0.0.1:9379/readyz", "", ""},
		{[]string{"--port", "7000"}, "http://127.0.0.1:10000/readyz", "", ""},
		{[]string{"--bind", "*", "-::*", "--http-port", "80"}, "http://127.0.0.1:80/readyz", "", ""},
		{[]string{"--bind", "::*"}, "http://[::1]:9379/readyz", "", ""},
		{[]string{"--bind", "10.0.0.1"}, "http://10.0.0.1:9379/readyz", "", ""},
		{[]string{"--http-port", "0", "--requirepass", "x"}, "", "127.0.0.1:6379", "x"},
	} {
		loaded, err := config.Load(tc.flags, nil)
		if err != nil {
			t.Fatal(err)
		}
		var c HealthCommand
		c.targetRunning(&loaded.Config)
		if c.URL != tc.url || c.Server != tc.server || c.Password != tc.password {
			t.Errorf("of a node with %q it asks %q, %q", tc.flags, c.URL, c.Server)
		}
	}
	var c HealthCommand
	if c.targetRunning(nil); c.URL != defaultHealthURL {
		t.Errorf("without a node it asks %q", c.URL)
	}
}
