package server_test

import (
	"encoding/json"
	"errors"
	"go/parser"
	"go/token"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/kindredkv/kindred/"

// layers lists every package, top layer first. A package may import only from layers below its own. A new package goes
// into the lowest layer that is above everything it imports.
var layers = []string{
	"bench bench/chaos",

	"docs",

	"server/cmd/kindred",
	"server/demo",
	"server server/cli",
	"server/archive server/config server/console server/heap",

	"resp/redis resp/replication",
	"resp/admin resp/pipeline",
	"resp/data resp/eval",
	"resp/connection resp/transaction",
	"resp/command",
	"resp/frontend resp/script",
	"resp resp/acl resp/rdb",

	"cluster/clustertest",
	"cluster",
	"cluster/keyspace cluster/region",
	"cluster/barrier cluster/hints cluster/metadata cluster/rebalance cluster/route cluster/serial",
	"cluster/antientropy cluster/outlier cluster/peers cluster/transaction",
	"cluster/blocking cluster/coordinator cluster/feed cluster/membership",
	"cluster/journal cluster/pubsub",
	"cluster/backup cluster/clustertest/model cluster/clustertest/sim cluster/dedup cluster/dnscache " +
		"cluster/ring cluster/transport cluster/transport/memnet",

	"engine",
	"engine/apply engine/legacy",
	"engine/txn",
	"engine/record",
	"engine/storage",
	"engine/btree engine/disk/disktest",
	"engine/changelog engine/disk engine/kind",
	"engine/object",
	"engine/causal",

	"internal/lua",
	"internal/defrag internal/glob internal/mem internal/mutant internal/testkit internal/throttle " +
		"internal/tlsstream internal/wire",
}

// pure code does no I/O, reads no clock and starts no goroutine; what it may import shows it. A key is a pattern of
// file names.
var pure = map[string][]string{
	"resp/acl/*":                        {"internal/glob"},
	"resp/connection/tracking_prefixes": {},
	"resp/connection/tracking_table":    {},
	"resp/data/geohash*":                {},
	"resp/rdb/*":                        {},

	"cluster/keyspace/usage*": {"engine/object"},
	"cluster/pubsub/filter":   {"internal/glob"},
	"cluster/pubsub/table*":   {"internal/glob"},
	"cluster/ring/*":          {"engine/object", "engine/causal"},
	"cluster/ring/quorum*":    {},

	"engine/btree/*":        {"internal/defrag", "internal/mem"},
	"internal/defrag/*":     {},
	"engine/causal/*":       {"internal/mem", "internal/wire"},
	"engine/kind/*":         {"engine/object", "engine/causal", "internal/mem", "internal/wire"},
	"engine/kind/hll*":      {},
	"engine/object/*":       {"engine/causal", "internal/mem", "internal/wire"},
	"engine/storage/table*": {"engine/object", "internal/mem"},

	"internal/glob/*": {},
	"internal/mem/*":  {},
	"internal/wire/*": {},
}

// importers are the only packages that may import a library, tests included. The benchmark measures Pebble without a
// store.
var importers = map[string][]string{
	"github.com/cockroachdb/pebble/": {"engine/disk", "engine/disk/disktest", "engine/legacy", "bench"},
}

// impure are packages of the standard library that do I/O or imply concurrency.
var impure = []string{"os", "io/fs", "net", "net/http", "os/exec", "log", "log/slog", "context"}

type listedPackage struct {
	ImportPath                         string
	Imports, TestImports, XTestImports []string

	Dir                                                string
	GoFiles, IgnoredGoFiles, TestGoFiles, XTestGoFiles []string
}

func listPackages(t *testing.T) map[string]listedPackage {
	t.Helper()
	out, err := exec.Command("go", "list",
		"-json=ImportPath,Imports,TestImports,XTestImports,Dir,GoFiles,IgnoredGoFiles,TestGoFiles,XTestGoFiles", module+
			"...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	packages := map[string]listedPackage{}
	for d := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p listedPackage
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return packages
		} else if err != nil {
			t.Fatal(err)
		}
		packages[strings.TrimPrefix(p.ImportPath, module)] = p
	}
}

// layersOf returns the layer of each package, counted from the top.
func layersOf(t *testing.T) map[string]int {
	t.Helper()
	layer := map[string]int{}
	var folders []string // in the order of the layers
	for i, names := range layers {
		for name := range strings.FieldsSeq(names) {
			if _, twice := layer[name]; twice {
				t.Errorf("%s is twice in layers", name)
			}
			layer[name] = i
			folder, _, _ := strings.Cut(name, "/")
			if at := slices.Index(folders, folder); at < 0 {
				folders = append(folders, folder)
			} else if at != len(folders)-1 {
				t.Errorf("%s is below a layer of %s: the layers of a folder stand together",
					name, folders[len(folders)-1])
			}
		}
	}
	return layer
}

func TestCallsRunDownwards(t *testing.T) {
	packages, layer := listPackages(t), layersOf(t)
	for name := range layer {
		if _, ok := packages[name]; !ok {
			t.Errorf("there is no package %s", name)
		}
	}
	for name, p := range packages {
		if _, ok := layer[name]; !ok {
			t.Errorf("%s is not in layers", name)
			continue
		}
		for _, imported := range p.Imports {
			below, ours := strings.CutPrefix(imported, module)
			if ours && layer[below] <= layer[name] {
				t.Errorf("%s imports %s, which is not below it", name, below)
			}
		}
	}
}

func TestPureCodeStaysPure(t *testing.T) {
	for pattern, allowed := range pure {
		files, _ := filepath.Glob("../" + pattern + ".go")
		files = slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
		if len(files) == 0 {
			t.Errorf("no file matches %s", pattern)
		}
		for _, name := range files {
			parsed, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
			if err != nil {
				t.Fatal(err)
			}
			for _, spec := range parsed.Imports {
				imported := strings.Trim(spec.Path.Value, `"`)
				below, ours := strings.CutPrefix(imported, module)
				if ours && !slices.Contains(allowed, below) {
					t.Errorf("%s imports %s", name, below)
				}
				if slices.Contains(impure, imported) {
					t.Errorf("%s imports %s, which is not pure", name, imported)
				}
			}
		}
	}
}

func TestLibrariesHaveTheirPlace(t *testing.T) {
	for name, p := range listPackages(t) {
		for _, imported := range slices.Concat(p.Imports, p.TestImports, p.XTestImports) {
			for library, known := range importers {
				if strings.HasPrefix(imported, library) && !slices.Contains(known, name) {
					t.Errorf("%s imports %s, which only %s may", name, imported, known)
				}
			}
		}
	}
}

// Without package testkit, rapid draws a new seed in every run, and a test can fail by chance.
func TestPropertyTestsAreSeeded(t *testing.T) {
	for name, p := range listPackages(t) {
		imports := slices.Concat(p.TestImports, p.XTestImports)
		if slices.Contains(imports, "pgregory.net/rapid") && !slices.Contains(imports, module+"internal/testkit") {
			t.Errorf("the tests of %s use rapid and do not import internal/testkit", name)
		}
	}
}
