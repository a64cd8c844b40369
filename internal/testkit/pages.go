// Package testkit keeps what the pages beside it tell of the code equal to the code. A part of a page that is made from code stands between two
// comments, which readers do not see:
//
//	<!-- made from the code: NAME -->
//	<!-- end -->
//
// The tests of the packages that know a part compare it. `make pages` has them write it.
package testkit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// rewrite is the variable of the environment by which tests write parts in place of comparing them.
const rewrite = "KINDRED_PAGES"

// PagePath is where a document is, named as from the folder of the module. Tests run in the folder of their package, which is within it.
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

// ReadPage returns a document.
func ReadPage(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile(PagePath(name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// PagePart fails the test when a part of a page is not what the code makes of it.
func PagePart(t testing.TB, page, part, made string) {
	t.Helper()
	text := ReadPage(t, page)
	begin, end := "<!-- made from the code: "+part+" -->\n", "<!-- end -->"
	before, rest, found := strings.Cut(text, begin)
	told, after, ended := strings.Cut(rest, end)
	switch made = "\n" + strings.TrimSpace(made) + "\n\n"; {
	case !found || !ended:
		t.Errorf("%s has no part %q", page, part)
	case told == made:
	case os.Getenv(rewrite) == "":
		t.Errorf("%s tells something else of %s than the code: `make pages` writes it anew", page, part)
	default:
		if err := os.WriteFile(PagePath(page), []byte(before+begin+made+end+after), 0o644); err != nil {
			t.Error(err)
		}
	}
}
