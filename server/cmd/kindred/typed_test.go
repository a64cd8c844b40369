package main

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// root is the module's directory, which contains the documents.
const root = "../../.."

// documents returns README and the pages of docs/, relative to root.
func documents(t *testing.T) []string {
	t.Helper()
	pages, err := filepath.Glob(filepath.Join(root, "docs", "*.md"))
	if err != nil || len(pages) == 0 {
		t.Fatalf("docs/ has no pages: %v", err)
	}
	names := []string{"README.md"}
	for _, page := range pages {
		names = append(names, "docs/"+filepath.Base(page))
	}
	return names
}

func document(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// block is a code block of a document. A marker is an HTML comment on the line above it:
//
//	<!-- stays: TEXT -->   its last command keeps running in its own terminal, and prints TEXT when it is ready.
//	<!-- needs: THING -->  it needs docker, systemd or another machine, so only its syntax is checked.
type block struct {
	language, text string
	stays, needs   string
}

var (
	fence = regexp.MustCompile("(?ms)^(?:<!-- (stays|needs): ([^\n]*?) -->\n+)?```([a-z]*)\n(.*?)^```$")
	// varying are words with a digit: numbers, times, sizes, addresses and ids, which differ from run to run.
	varying = regexp.MustCompile(`\S*\d\S*`)
	blanks  = regexp.MustCompile(`\s+`)
)

func blocks(text string) (all []block) {
	for _, m := range fence.FindAllStringSubmatch(text, -1) {
		b := block{language: m[3], text: m[4]}
		switch m[1] {
		case "stays":
			b.stays = m[2]
		case "needs":
			b.needs = m[2]
		}
		all = append(all, b)
	}
	return all
}

// alike normalizes output for comparison with what a document shows.
func alike(output string) string {
	return strings.TrimSpace(blanks.ReplaceAllString(varying.ReplaceAllString(output, "#"), " "))
}

// shell runs bash with its own network, process table and directory, so the documents' ports are free and everything
// they start ends with the shell. It skips the test if the system does not allow that.
func shell(t *testing.T, dir, script string) *exec.Cmd {
	t.Helper()
	path := filepath.Join(dir, "bin") + ":" + os.Getenv("PATH")
	for _, tool := range []string{"unshare", "ip", "redis-cli", "redis-server", "curl", "openssl", "make"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip(err)
		}
	}
	alone := []string{"-rnpf", "--mount-proc", "--kill-child", "bash"}
	if err := exec.Command("unshare", append(alone, "-c", "ip link set lo up")...).Run(); err != nil {
		t.Skipf("no network of its own: %v", err)
	}
	cmd := exec.Command("unshare", append(alone, "-c", "ip link set lo up\n"+script)...)
	// The program is already built, so make gets a go command that does nothing, whatever flags the outer make had.
	// Processes that die with the shell leave their temporary files in the test's directory.
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "PATH="+path, "GO=true", "MAKEFLAGS=", "TMPDIR="+dir)
	return cmd
}

// terminal makes commands print what they would on a terminal, where redis-cli shows the types of replies.
const terminal = `
set -em
redis-cli() { if [ -f /dev/stdout ]; then command redis-cli --no-raw "$@"; else command redis-cli "$@"; fi; }
`

// script returns the commands that a reader of the document types, in one main terminal and additional ones. A line
// \x01N precedes the output of block N.
func script(all []block) string {
	var s strings.Builder
	s.WriteString(terminal)
	for i, b := range all {
		fmt.Fprintf(&s, "echo $'\\x01%d'\n", i)
		switch {
		case b.language != "sh" || b.needs != "":
		case b.stays != "":
			fmt.Fprintf(&s, "( %s ) >terminal%d 2>&1 </dev/null &\nuntil grep -q %q terminal%d; do sleep 0.1; done\n",
				b.text, i, b.stays, i)
		default:
			s.WriteString(b.text)
		}
	}
	return s.String()
}

// The commands in each document work when they are run in order, without pauses or other documents, and print what the
// document shows.
func TestTypedDocuments(t *testing.T) {
	t.Parallel()
	for _, name := range documents(t) {
		all := blocks(document(t, name))
		typed := false
		for _, b := range all {
			typed = typed || b.language == "sh" && b.needs == ""
		}
		if !typed {
			continue
		}
		t.Run(path.Base(name), func(t *testing.T) {
			t.Parallel()
			typeDocument(t, all)
		})
	}
}

func typeDocument(t *testing.T, all []block) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "bin"), 0o755); err != nil {
		t.Fatal(err)
	}
	for from, to := range map[string]string{binary: "bin/kindred", filepath.Join(root, "Makefile"): "Makefile"} {
		if err := exec.Command("cp", from, filepath.Join(dir, to)).Run(); err != nil {
			t.Fatal(err)
		}
	}
	out, err := os.Create(filepath.Join(dir, "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = out.Close() }() // it is read by its name
	cmd := shell(t, dir, script(all))
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	gaveUp := time.AfterFunc(2*awaitTimeout, func() { _ = cmd.Process.Kill() })
	failed := cmd.Wait()
	gaveUp.Stop()
	text, err := os.ReadFile(out.Name())
	if err != nil {
		t.Fatal(err)
	}
	outputs := strings.Split(string(text), "\x01")
	if failed != nil {
		logs, _ := filepath.Glob(filepath.Join(dir, "terminal*"))
		for _, log := range logs {
			text, _ := os.ReadFile(log)
			t.Logf("%s:\n%s", filepath.Base(log), text)
		}
		last := len(outputs) - 2
		t.Fatalf("%v in\n%s\nwhich prints\n%s", failed, all[max(last, 0)].text, outputs[len(outputs)-1])
	}
	for i, b := range all {
		if b.language != "text" || i == 0 || all[i-1].language != "sh" || all[i-1].needs != "" {
			continue
		}
		_, got, _ := strings.Cut(outputs[i], "\n") // those of block i-1: the first is what came before all blocks
		if alike(got) != alike(b.text) {
			t.Errorf("%s\nprints\n%s\nand not\n%s", all[i-1].text, got, b.text)
		}
	}
}

// Blocks that cannot be run here at least have valid shell syntax.
func TestSyntaxOfDocuments(t *testing.T) {
	t.Parallel()
	for _, name := range documents(t) {
		for _, b := range blocks(document(t, name)) {
			if b.language == "" {
				t.Errorf("%s has a block without a language:\n%s", name, b.text)
			}
			if b.language != "sh" {
				continue
			}
			if out, err := exec.Command("bash", "-nc", b.text).CombinedOutput(); err != nil {
				t.Errorf("%s: %s in\n%s", name, out, b.text)
			}
		}
	}
}
