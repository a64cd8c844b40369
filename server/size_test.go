package server_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

const (
	maxFileLines     = 500
	maxFunctionLines = 80  // without tables
	maxColumns       = 120 // a tab is four
)

// oversized are files, and functions of files, that may be longer, with the reason.
var oversized = map[string]string{
	"internal/lua/machine.go run":              "the loop of an interpreter has a case for each instruction",
	"cluster/clustertest/script_test.go event": "the loop of scenarios has a case for each word",
}

func TestFilesAndFunctionsAreShort(t *testing.T) {
	used := map[string]bool{}
	check := func(name string, lines, limit int) {
		if lines <= limit {
			return
		}
		used[name] = true
		if oversized[name] == "" {
			t.Errorf("%s has %d lines, more than %d", name, lines, limit)
		}
	}
	for name, p := range listPackages(t) {
		for _, files := range [][]string{p.GoFiles, p.IgnoredGoFiles, p.TestGoFiles, p.XTestGoFiles} {
			for _, file := range files {
				set := token.NewFileSet()
				parsed, err := parser.ParseFile(set, filepath.Join(p.Dir, file), nil, parser.SkipObjectResolution)
				if err != nil {
					t.Fatal(err)
				}
				path := name + "/" + file
				check(path, set.File(parsed.Pos()).LineCount(), maxFileLines)
				for _, d := range parsed.Decls {
					if f, ok := d.(*ast.FuncDecl); ok {
						check(path+" "+f.Name.Name, lengthOf(set, f), maxFunctionLines)
					}
				}
			}
		}
	}
	for name := range oversized {
		if !used[name] {
			t.Errorf("%s is short: take it from oversized", name)
		}
	}
}

// structTag matches a field with a tag, which cannot be wrapped.
var structTag = regexp.MustCompile(" `[a-z]+:\".*\"`$")

func TestLinesAreShort(t *testing.T) {
	for name, p := range listPackages(t) {
		for _, file := range slices.Concat(p.GoFiles, p.IgnoredGoFiles, p.TestGoFiles, p.XTestGoFiles) {
			source, err := os.ReadFile(filepath.Join(p.Dir, file))
			if err != nil {
				t.Fatal(err)
			}
			for i, line := range strings.Split(string(source), "\n") {
				columns := utf8.RuneCountInString(line) + 3*strings.Count(line, "\t")
				if columns > maxColumns && !structTag.MatchString(line) {
					t.Errorf("%s/%s:%d has %d columns", name, file, i+1, columns)
				}
			}
		}
	}
}

// lengthOf counts the lines of a function. What a composite literal takes, as a table does, counts as one.
func lengthOf(set *token.FileSet, f *ast.FuncDecl) int {
	span := func(n ast.Node) int { return set.Position(n.End()).Line - set.Position(n.Pos()).Line }
	lines := span(f) + 1
	ast.Inspect(f, func(n ast.Node) bool {
		if table, ok := n.(*ast.CompositeLit); ok {
			lines -= span(table)
			return false
		}
		return true
	})
	return lines
}
