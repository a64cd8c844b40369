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

// The page on operating has every name of every JSON that is printed: scripts depend on them.
func TestPageJSON(t *testing.T) {
	var table strings.Builder
	table.WriteString("| command | JSON |\n|---|---|\n")
	for _, row := range []struct {
		command string
		answer  any
	}{
		{"status", statusAnswer{}}, {"ring", ringAnswer{}}, {"where", whereAnswer{}}, {"hints", hintsAnswer{}}, {"hotkeys", hotkeysAnswer{}},
		{"repair status", repairAnswer{}}, {"repair start", toldAnswer{}}, {"plan", planAnswer{}}, {"leave", ringDone{}},
		{"changes", changesAnswer{}}, {"follow", followAnswer{}}, {"import", importAnswer{}}, {"health", healthAnswer{}},
		{"compare", compareAnswer{}},
		{"top", topAnswer{}}, {"latency", latencyAnswer{}}, {"doctor", doctorAnswer{}}, {"backup", backupAnswer{}}, {"backup --list", backupsAnswer{}}, {"backup --verify", archive.Checked{}}, {"restore", restoreAnswer{}},
	} {
		fmt.Fprintf(&table, "| `kindred %s` | `%s` |\n", row.command, shape(reflect.TypeOf(row.answer)))
	}
	testkit.PagePart(t, "docs/operating.md", "JSON", table.String())
}
