package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A directive that changes what users get has a line of its own; all others share one.
func TestWarnings(t *testing.T) {
	const needless = "ignored Redis directives: "
	for text, want := range map[string][]string{
		"appendonly yes\nsave 900 1": nil,
		"save \"\"\ndir \"\"":        nil,
		"save \"\"": {`stdin:1: save "" has no effect: data is still kept on disk; use dir "" ` +
			`for an in-memory store`},
		"dir \"\"\nappendonly yes": {"stdin:2: appendonly has no effect: dir is empty, so nothing is kept on disk"},
		"cluster-enabled yes": {"stdin:1: clients of a Redis Cluster connect to cluster-port, which is 7379; " +
			"port 6379 acts as a standalone Redis"},
		"cluster-enabled yes\ncluster-port 0": {
			"stdin:1: cluster-enabled has no effect while cluster-port is 0: port 6379 acts as a standalone Redis"},
		"tls-auth-clients-user cn\nhz 10\ntls-auth-clients-user uri": {
			"stdin:3: tls-auth-clients-user has no effect: clients select their user with AUTH", needless + "hz"},
		"rdma-port 1\nrdma-port 0": {needless + "rdma-port"},
		"hz 10\nactivedefrag yes\ndynamic-hz yes\nbf.x 1\nlfu-decay-time 1\nhll-sparse-max-bytes 3000": {
			needless + "activedefrag, bf.x, dynamic-hz, hll-sparse-max-bytes and 2 more"},
		"# gr\xfc\xdfe\nrequirepass gr\xfc\xdfe": {
			"stdin:2: the value of requirepass is not UTF-8, which clients may expect: save the file as UTF-8"},
		"loadmodule /x.so a": {"stdin:1: loadmodule has no effect: the commands of modules " +
			"are unknown here"},
		"maxmemory 1gb\nmaxmemory-policy allkeys-lru": {"maxmemory-policy: " + errNoEviction.Error()},
	} {
		loaded, err := Load([]string{"-"}, strings.NewReader(text))
		if err != nil || !slices.Equal(loaded.Warnings, want) {
			t.Errorf("%q: %v, warnings %q, want %q", text, err, loaded.Warnings, want)
		}
	}
}

// Configurations that would leave data unencrypted or lose it are rejected.
func TestUnsafeToIgnore(t *testing.T) {
	for text, want := range map[string]string{
		"tls-port 6380": "tls-port: it needs tls-cert-file and tls-key-file",
		"tls-port 6380\ntls-cert-file c\ntls-key-file k": "tls-auth-clients: it needs tls-ca-cert-file or " +
			"tls-ca-cert-dir, or to be no",
		"port 0": "port: it is 0, and so is tls-port",
		"tls-cluster yes": "tls-cluster: it needs tls-cert-file, tls-key-file, and tls-ca-cert-file or " +
			"tls-ca-cert-dir",
		"replicaof 127.0.0.1 6379": "stdin:1: replicaof: replication from a Redis cannot be configured here",
		"preload-file rdb:/a.rdb":  "stdin:1: preload-file: start without this directive",
		"role reader +@read":       "stdin:1: role: Roles are not supported",
		"sentinel monitor a b 1 2": "stdin:1: sentinel: nodes need no Sentinel",
		"slaveof 127.0.0.1 6379":   "stdin:1: replicaof: replication from a Redis cannot be configured here",
	} {
		if _, err := Load([]string{"-"}, strings.NewReader(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
	for _, text := range []string{"tls-port 0\ntls-replication no\ntls-protocols \"TLSv1.3\"", "replicaof no one"} {
		if _, err := Load([]string{"-"}, strings.NewReader(text)); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// Redis data is detected only in a directory without a store. A joining node rejects it.
func TestDataOfRedis(t *testing.T) {
	load := func(dir string, flags ...string) (*Loaded, error) {
		return Load(append([]string{"--dir", dir}, flags...), nil)
	}
	both := write(t, "dump.rdb", "REDIS0011", "appendonly.aof", "*1")
	aof := t.TempDir()
	if err := os.Mkdir(filepath.Join(aof, "appendonlydir"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		dir   string
		flags []string
		found string // the file to import; empty: none
	}{
		{write(t, "dump.rdb", "REDIS0011"), nil, "dump.rdb"},
		{write(t, "mine.rdb", "REDIS0011"), []string{"--dbfilename", "mine.rdb"}, "mine.rdb"},
		{aof, nil, "appendonlydir"},
		{write(t, "appendonly.aof", "*1"), nil, "appendonly.aof"},
		{both, nil, "dump.rdb"},
		{both, []string{"--appendonly", "yes"}, "appendonly.aof"},
		{write(t, "dump.rdb", "REDIS0011", "node-id", "0"), nil, ""},
		{write(t, "notes.txt", "x"), nil, ""},
		{filepath.Join(aof, "new"), nil, ""},
	} {
		loaded, err := load(tc.dir, tc.flags...)
		if err != nil {
			t.Fatal(err)
		}
		want := ""
		if tc.found != "" {
			want = filepath.Join(tc.dir, tc.found)
		}
		if got := loaded.Config.Foreign(); got != want {
			t.Errorf("%s: %q, want %q", tc.dir, got, want)
		}
		_, err = load(tc.dir, append(tc.flags, "--join", "127.0.0.1:7000")...)
		if tc.found == "" && err != nil ||
			tc.found != "" && (err == nil || !strings.Contains(err.Error(), "contains Redis data, "+tc.found)) {
			t.Errorf("%s with others: %v, want %q", tc.dir, err, tc.found)
		}
	}
}
