package testkit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// rewrite is the environment variable that makes PagePart write sections instead of comparing them.
const rewrite = "KINDRED_PAGES"

// PagePath resolves a path relative to the module root, from the package directory in which a test runs.
func PagePath(name string) string {
	root := "."
	for range 10 {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			break
		}
		root = filepath.Join(root, "..")
	}
	return filepath.Join(root, filepath.FromSlash(name))
}

// ReadPage returns the text of a document.
func ReadPage(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile(PagePath(name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// PagePart fails the test if a generated section of a page differs from made. `make pages` rewrites the section
// instead. It lies between two HTML comments:
//
//	<!-- made from the code: NAME -->
//	<!-- end -->
func PagePart(t testing.TB, page, part, made string) {
	t.Helper()
	text := ReadPage(t, page)
	begin, end := "<!-- made from the code: "+part+" -->\n", "<!-- end -->"
	before, rest, found := strings.Cut(text, begin)
	current, after, ended := strings.Cut(rest, end)
	made = "\n" + strings.TrimSpace(made) + "\n\n"
	switch {
	case !found || !ended:
		t.Errorf("%s has no part %q", page, part)
	case current == made:
	case os.Getenv(rewrite) == "":
		t.Errorf("%s: section %s differs from the code; run `make pages`", page, part)
	default:
		if err := os.WriteFile(PagePath(page), []byte(before+begin+made+end+after), 0o644); err != nil {
			t.Error(err)
		}
	}
}
