package cli

import (
	"strings"
	"testing"
)

func TestArrange(t *testing.T) {
	for typed, want := range map[string]string{
		"":                                "",
		"redis.conf":                      "serve redis.conf",
		"/etc/redis/redis --port 7000":    "serve /etc/redis/redis --port 7000",
		"--port 7000":                     "serve --port 7000",
		"-p 7000":                         "serve -p 7000",
		"- --port 7000":                   "serve - --port 7000",
		"-v":                              "version",
		"--version":                       "version",
		"serve --version":                 "version",
		"serve -v":                        "version",
		"serve --requirepass --version":   "serve --requirepass --version",
		"serve -h":                        "serve -h",
		"--help":                          "--help",
		"-h":                              "-h",
		"help":                            "--help",
		"status -p 7000 -h node2":         "status -p 7000 --host node2",
		"status -h":                       "status -h",
		"status -h -p 7000":               "status -h -p 7000",
		"where -- -h x":                   "where -- -h x",
		"statsu":                          "statsu",
		"repair start full -h node2 -o t": "repair start full --host node2 -o t",
	} {
		if got := strings.Join(Arrange(strings.Fields(typed)), " "); got != want {
			t.Errorf("kindred %s is %q, want %q", typed, got, want)
		}
	}
}

func TestConfigurationFile(t *testing.T) {
	for _, tc := range []struct{ file, typed, want string }{
		{"", "--port 7000", "--port 7000"},
		{"k.conf", "", "k.conf"},
		{"k.conf", "--port 7000", "k.conf --port 7000"},
		{"k.conf", "mine.conf --port 7000", "mine.conf --port 7000"},
		{"k.conf", "- --port 7000", "- --port 7000"},
		{"k.conf", "--help", "--help"},
		{"k.conf", "redis-server --port 7000", "k.conf --port 7000"},
		{"k.conf", "valkey-server mine.conf", "mine.conf"},
	} {
		t.Setenv(configurationFile, tc.file)
		got := strings.Join(Arrange(append([]string{"serve"}, strings.Fields(tc.typed)...)), " ")
		if strings.TrimPrefix(got, "serve ") != tc.want {
			t.Errorf("with %q, serve %s is %q, want %q", tc.file, tc.typed, got, tc.want)
		}
	}
}

func TestAddress(t *testing.T) {
	for _, tc := range []struct {
		server, host string
		port         int
		want         string
	}{
		{"127.0.0.1:6379", "", 0, "127.0.0.1:6379"},
		{"7000", "", 0, "127.0.0.1:7000"},
		{":7000", "", 0, "127.0.0.1:7000"},
		{"node2", "", 0, "node2:6379"},
		{"::1", "", 0, "[::1]:6379"},
		{"[::1]", "", 0, "[::1]:6379"},
		{"[::1]:7000", "", 0, "[::1]:7000"},
		{"node2:7000", "", 7001, "node2:7001"},
		{"node2:7000", "node3", 0, "node3:7000"},
		{"127.0.0.1:6379", "::1", 7000, "[::1]:7000"},
	} {
		if got := address(tc.server, tc.host, tc.port); got != tc.want {
			t.Errorf("-s %s -h %s -p %d is %s, want %s", tc.server, tc.host, tc.port, got, tc.want)
		}
	}
}
