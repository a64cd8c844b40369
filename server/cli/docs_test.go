package cli

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/server/archive"
)

// shape writes the JSON names of a type: {a, b: [{c}]}.
func shape(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return shape(t.Elem())
	case reflect.Slice:
		if inner := shape(t.Elem()); inner != "" {
			return "[" + inner + "]"
		}
		return "[]"
	case reflect.Struct:
		var fields []string
		for f := range t.Fields() {
			if !f.IsExported() && !f.Anonymous {
				continue
			}
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if inner := shape(f.Type); inner != "" {
				name += ": " + inner
			}
			fields = append(fields, name)
		}
		return "{" + strings.Join(fields, ", ") + "}"
	default:
		return ""
	}
}

// The operating page documents every JSON name that is printed: scripts depend on them.
func TestPageJSON(t *testing.T) {
	var table strings.Builder
	table.WriteString("| command | JSON |\n|---|---|\n")
	for _, row := range []struct {
		command string
		result  any
	}{
		{"status", statusResult{}}, {"ring", ringResult{}}, {"where", whereResult{}}, {"hints", hintsResult{}},
		{"hotkeys", hotkeysResult{}},
		{"repair status", repairResult{}}, {"repair start", sentResult{}}, {"plan", planResult{}},
		{"leave", ringDone{}},
		{"changes", changesResult{}}, {"follow", followResult{}}, {"import", importResult{}},
		{"health", healthResult{}},
		{"compare", compareResult{}}, {"region", regionStatus{}},
		{"top", topResult{}}, {"latency", latencyResult{}}, {"doctor", doctorResult{}}, {"backup", backupResult{}},
		{"backup --list", backupsResult{}}, {"backup --verify", archive.Checked{}}, {"restore", restoreResult{}},
	} {
		fmt.Fprintf(&table, "| `kindred %s` | `%s` |\n", row.command, shape(reflect.TypeOf(row.result)))
	}
	testkit.PagePart(t, "docs/operating.md", "JSON", table.String())
}
