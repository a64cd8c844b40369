package config

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// special are characters that Markdown would take for its own.
var special = regexp.MustCompile(`[*|<>]`)

func literal(text string) string { return special.ReplaceAllString(text, `\$0`) }

// The configuration page lists every directive that has an effect, with its help text.
func TestPageDirectives(t *testing.T) {
	for part, own := range map[string]bool{"Kindred's own directives": true, "directives of Redis": false} {
		var table strings.Builder
		table.WriteString("| directive | takes | default | live | meaning |\n|---|---|---|---|---|\n")
		for _, d := range Directives() {
			if d.Inert || d.Own != own {
				continue
			}
			value, live := "`"+d.Default+"`", "no"
			if d.Default == "" {
				value = "empty"
			}
			if d.Mutable {
				live = "yes"
			}
			fmt.Fprintf(&table, "| `%s` | %s | %s | %s | %s |\n",
				d.Name, literal(d.Syntax), value, live, literal(d.Doc))
		}
		testkit.PagePart(t, "docs/configuration.md", part, table.String())
	}
}

// The page for Redis users lists the ignored directives that produce a warning.
func TestPageWithoutEffect(t *testing.T) {
	var table strings.Builder
	table.WriteString("| directive | instead |\n|---|---|\n")
	for _, d := range Directives() {
		if d.caveat != "" {
			fmt.Fprintf(&table, "| `%s` | %s |\n", d.Name, literal(d.caveat))
		}
	}
	testkit.PagePart(t, "docs/from-redis.md", "directives without effect", table.String())
}

// The help of serve has the same directives.
func TestHelpDirectives(t *testing.T) {
	var text strings.Builder
	if err := WriteHelp(&text); err != nil {
		t.Fatal(err)
	}
	for _, d := range Directives() {
		line := "\n  --" + d.Name + " " + d.Syntax
		if d.Default != "" {
			line += " (default " + d.Default + ")"
		}
		if strings.Contains(text.String(), line+"\n") == d.Inert {
			t.Errorf("%s: the help has it %t, want %t", d.Name, d.Inert, !d.Inert)
		}
	}
}
