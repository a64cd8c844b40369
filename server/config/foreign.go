package config

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const errReplicaOf valueError = "replication from a Redis cannot be configured here: start without this directive " +
	"and run kindred follow redis://HOST:PORT. To join other nodes use join"

// Foreign returns RedisData if Dir has no store yet, or else "".
func (c *Config) Foreign() string {
	files, _ := os.ReadDir(c.Dir) // opening the store reports an error
	begun := func(f fs.DirEntry) bool { return f.Name() == "node-id" || strings.HasPrefix(f.Name(), "MANIFEST-") }
	if slices.ContainsFunc(files, begun) {
		return ""
	}
	return c.RedisData()
}

// RedisData returns the path of a Redis RDB file, AOF file or AOF directory in Dir, or "". As in Redis, appendonly
// decides whether the AOF or the RDB file takes precedence.
func (c *Config) RedisData() string {
	files, _ := os.ReadDir(c.Dir) // none for an in-memory node
	directives := []string{"dbfilename", "appenddirname", "appendfilename"}
	if appends, _ := c.Inert("appendonly"); appends == "yes" {
		directives = []string{"appenddirname", "appendfilename", "dbfilename"}
	}
	for _, directive := range directives {
		name, _ := c.Inert(directive)
		if slices.ContainsFunc(files, func(f fs.DirEntry) bool { return f.Name() == name }) {
			return filepath.Join(c.Dir, name)
		}
	}
	return ""
}

// checkForeign rejects joining a cluster with Redis data in Dir, because the keys may collide.
func (c *Config) checkForeign() *Fault {
	if name := c.Foreign(); name != "" && len(c.Join) > 0 {
		return &Fault{
			Directive: "dir",
			Err: fmt.Errorf("%q contains Redis data, %s, which a node that joins a cluster does not import. "+
				"Start with another directory, and load the data with kindred import %s", c.Dir,
				filepath.Base(name), name),
		}
	}
	return nil
}

// checkReplicaOf rejects replicaof HOST PORT, which would start an empty node where a replica is expected.
func checkReplicaOf(words []string) error {
	if len(words) == 0 || (len(words) == 2 && strings.EqualFold(words[0], "no") && strings.EqualFold(words[1], "one")) {
		return nil
	}
	return errReplicaOf
}

// checkPreload rejects preload-file, which would start a node without the data that is expected.
func checkPreload(file string) error {
	if file == "" {
		return nil
	}
	return valueError("start without this directive, and load the file with kindred import")
}
