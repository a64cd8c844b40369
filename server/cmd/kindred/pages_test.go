package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/kindredkv/kindred/internal/testkit"
)

// The operations page lists every subcommand with its help text.
func TestPageSubcommands(t *testing.T) {
	t.Parallel()
	parser, err := kong.New(&program)
	if err != nil {
		t.Fatal(err)
	}
	var table strings.Builder
	table.WriteString("| command | does |\n|---|---|\n")
	for _, leaf := range parser.Model.Leaves(true) {
		command := "kindred " + leaf.Path()
		for _, p := range leaf.Positional {
			command += " " + p.Summary()
		}
		fmt.Fprintf(&table, "| `%s` | %s |\n", command, leaf.Help)
	}
	testkit.PagePart(t, "docs/operating.md", "subcommands", table.String())
}

// infoField matches a row of the page's table of INFO fields that Redis does not have.
var infoField = regexp.MustCompile("(?m)^\\| ((?:`[a-z_]+`(?:, )?)+) \\| ")

// The page on monitoring explains every field of the section of INFO that Redis does not have.
func TestPageInfo(t *testing.T) {
	t.Parallel()
	_, section, found := strings.Cut(testkit.ReadPage(t, "docs/monitoring.md"), "\n## INFO\n")
	if !found {
		t.Fatal("docs/monitoring.md has no section of INFO")
	}
	section, _, _ = strings.Cut(section, "\n## ")
	var told []string
	for _, row := range infoField.FindAllStringSubmatch(section, -1) {
		told = append(told, strings.Split(strings.Trim(row[1], "`"), "`, `")...)
	}
	var there []string
	for line := range strings.Lines(serve(t, t.TempDir()).client().do("INFO", "kindred")) {
		if name, _, ok := strings.Cut(line, ":"); ok {
			there = append(there, name)
		}
	}
	slices.Sort(told)
	slices.Sort(there)
	if !slices.Equal(told, there) {
		t.Errorf("the page lists\n%q\nINFO has\n%q", told, there)
	}
}
