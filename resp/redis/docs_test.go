package redis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/command"
)

// internalPrefix is the prefix of the internal commands that other commands are built from.
const internalPrefix = "kindred."

// groups lists the command groups in page order, with their titles.
var groups = []struct{ name, title string }{
	{command.Kindred, "Kindred's own"}, {"string", "Strings"}, {"bitmap", "Bitmaps"}, {"hyperloglog", "HyperLogLogs"},
	{"hash", "Hashes"}, {"list", "Lists"},
	{"set", "Sets"}, {"sorted-set", "Sorted sets"}, {"geo", "Places"}, {"stream", "Streams"}, {"generic", "Keys"},
	{"pubsub", "Publish and subscribe"},
	{"transactions", "Transactions"}, {"scripting", "Scripts and functions"}, {"connection", "Connections"},
	{"server", "Server"}, {"cluster", "Cluster"},
}

// The commands page lists each command with its arguments, as COMMAND DOCS and HELP describe it.
func TestPageCommands(t *testing.T) {
	lines := map[string]*strings.Builder{}
	for _, s := range Table().All {
		if strings.HasPrefix(s.FullName(), internalPrefix) || s.Name == "help" ||
			len(s.Subcommands) > 0 && s.Usage == "" {
			continue // containers are documented through their subcommands
		}
		group := s.Group
		if s.Since == command.Kindred {
			group = command.Kindred
		}
		if lines[group] == nil {
			lines[group] = &strings.Builder{}
		}
		usage := strings.TrimSpace(strings.ToUpper(strings.ReplaceAll(s.FullName(), "|", " ")) + " " + s.Usage)
		fmt.Fprintf(lines[group], "- `%s`: %s\n", usage, strings.TrimSuffix(s.Summary, "."))
	}
	var page strings.Builder
	for _, g := range groups {
		if lines[g.name] == nil {
			t.Fatalf("there are no commands of %s", g.name)
		}
		fmt.Fprintf(&page, "## %s\n%s\n", g.title, lines[g.name])
		delete(lines, g.name)
	}
	for name := range lines {
		t.Errorf("the page has no place for commands of the group %q", name)
	}
	testkit.PagePart(t, "docs/reference.md", "commands", page.String())
}
