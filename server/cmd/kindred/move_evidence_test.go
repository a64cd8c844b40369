package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/resp/replication"
)

// keepEvidence copies the oracle's files after a failure to a directory that outlives the test.
func (m *move) keepEvidence() {
	if !m.t.Failed() {
		return
	}
	dir, err := os.MkdirTemp("", "kindred-move-")
	if err == nil {
		err = os.CopyFS(dir, os.DirFS(m.oracleDir))
	}
	if err != nil {
		m.t.Errorf("keeping the oracle's files: %v", err)
		return
	}
	m.t.Logf("the oracle's files are kept in %s", dir)
}

// explain logs what the master holds for a difference, and the last replicated commands that name its key in any
// database or that act on whole databases.
func (m *move) explain(difference string) {
	const shown = 60
	name, _, _ := strings.Cut(difference, ":\n")
	m.t.Logf("the master has %s: %+v", name, holdingsOf(m.t, m.master.conn())[name])
	key := strings.Fields(name)[1]
	files, _ := filepath.Glob(filepath.Join(m.oracleDir, "appendonlydir", "*.incr.aof")) // the pattern is valid
	var lines []string
	for _, file := range files {
		lines = append(lines, m.commandsOn(key, file)...)
	}
	m.t.Logf("replicated commands on %s:\n%s", key, strings.Join(lines[max(0, len(lines)-shown):], "\n"))
}

func (m *move) commandsOn(key, file string) (lines []string) {
	f, err := os.Open(file)
	if err != nil {
		return []string{err.Error()}
	}
	defer func() { _ = f.Close() }()
	commands, db := replication.NewCommands(f), "0"
	for args, err := commands.Next(); err == nil; args, err = commands.Next() {
		name := strings.ToLower(string(args[0]))
		switch {
		case name == "select":
			db = string(args[1])
		case name == "swapdb", strings.HasPrefix(name, "flush"),
			slices.ContainsFunc(args, func(arg []byte) bool { return string(arg) == key }):
			lines = append(lines, fmt.Sprintf("db %s: %.40q", db, args))
		}
	}
	return lines
}
