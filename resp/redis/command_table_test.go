package redis

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/command"
)

// TestCommandTableHasWhatRedis8AndValkeyHave compares COMMAND LIST, INFO and DOCS with those of both servers. Every
// difference is listed in a file with its reason, and the file lists nothing else.
func TestCommandTableHasWhatRedis8AndValkeyHave(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	ours := describeCommands(func(batch [][][]byte) any { return n.reply(t, s, batch) })
	var servers []map[string]commandFacts
	for _, server := range []testkit.Server{testkit.Redis8, testkit.Valkey} {
		r := connectRedis(t, server.Start(t))
		servers = append(servers, describeCommands(func(batch [][][]byte) any { return r.doAll(batch)[0] }))
	}
	found := map[string]bool{}
	for _, theirs := range servers {
		if len(theirs) < 300 {
			t.Fatalf("a server lists only %d commands", len(theirs))
		}
		for name := range theirs {
			for _, difference := range differencesOf(name, ours, servers) {
				found[name+": "+difference] = true
			}
		}
	}
	const file = "testdata/command_differences.txt"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if !found[line] {
			t.Errorf("%s lists %q, which is no difference", file, line)
		}
		delete(found, line)
	}
	for _, difference := range slices.Sorted(maps.Keys(found)) {
		t.Errorf("not in %s: %s", file, difference)
	}
}

// commandFacts are what a server says of a command.
type commandFacts struct {
	aspects map[string]string // must be those of one of the servers
	tokens  []string          // of the arguments; those of both servers must be known
}

// differencesOf lists the ways in which a command matches neither server. Commands on unsupported types have none.
func differencesOf(name string, ours map[string]commandFacts, servers []map[string]commandFacts) (out []string) {
	own, known := ours[name]
	switch {
	case !known && command.Unsupported([]byte(name)) != "":
		return nil
	case !known:
		return []string{"absent"}
	}
	for aspect, value := range own.aspects {
		same := func(theirs map[string]commandFacts) bool {
			facts, ok := theirs[name]
			return ok && facts.aspects[aspect] == value
		}
		if !slices.ContainsFunc(servers, same) {
			out = append(out, aspect+" "+value)
		}
	}
	var missing []string
	for _, theirs := range servers {
		missing = append(missing, theirs[name].tokens...)
	}
	missing = slices.DeleteFunc(missing, func(token string) bool { return slices.Contains(own.tokens, token) })
	slices.Sort(missing)
	if len(missing) > 0 {
		out = append(out, "lacks "+strings.Join(slices.Compact(missing), " "))
	}
	return out
}

// describeCommands asks a server, in RESP2, about all its commands and subcommands.
func describeCommands(do func([][][]byte) any) map[string]commandFacts {
	all := map[string]commandFacts{}
	for _, name := range do(batchOf("command list")).([]any) {
		info := plain(do(batchOf(fmt.Sprint("command info ", name)))).([]any)[0].([]any)
		docs := plain(do(batchOf(fmt.Sprint("command docs ", name)))).([]any)[1]
		var keys []any
		for _, spec := range info[8].([]any) {
			keys = append(keys, fieldOf(spec, "flags"), fieldOf(fieldOf(spec, "begin_search"), "spec"),
				fieldOf(fieldOf(spec, "find_keys"), "spec"))
		}
		all[strings.ToLower(name.(string))] = commandFacts{
			aspects: map[string]string{
				"arity": fmt.Sprint(info[1]), "flags": fmt.Sprint(sorted(info[2])),
				"categories": fmt.Sprint(sorted(info[6])), "keys": fmt.Sprint(info[3:6], keys),
			},
			tokens: tokensOf(docs),
		}
	}
	return all
}

func tokensOf(argument any) (tokens []string) {
	if token, _ := fieldOf(argument, "token").(string); token != "" {
		tokens = append(tokens, strings.ToUpper(token))
	}
	parts, _ := fieldOf(argument, "arguments").([]any)
	for _, part := range parts {
		tokens = append(tokens, tokensOf(part)...)
	}
	return tokens
}
