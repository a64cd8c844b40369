package testkit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// ConformanceVariable is the environment variable with the path of the conformance cases.
const ConformanceVariable = "KINDRED_CONFORMANCE"

// ConformanceCase is a case from the Redis compatibility test suite (github.com/tair-opensource, MIT licence): commands
// for an empty server, and the expected replies.
type ConformanceCase struct {
	Name       string
	Command    []string // one line each; arguments may be quoted
	Result     []any    // strings, numbers, nil and lists
	Since      string
	Tags       string // "standalone" or "cluster": the case is for such a server only
	SortResult bool   `json:"sort_result"`
	Binary     bool   `json:"command_binary"` // arguments have \x escapes
	Skipped    bool   // by the suite itself
}

// LoadConformance reads the cases from the file that ConformanceVariable names. It skips the test if there is none.
func LoadConformance(t testing.TB) (cases []ConformanceCase) {
	t.Helper()
	path := os.Getenv(ConformanceVariable)
	if path == "" {
		t.Skipf("the conformance cases are not part of the repository: set %s to their file", ConformanceVariable)
	}
	data, err := os.ReadFile(path)
	if err == nil {
		numbers := json.NewDecoder(bytes.NewReader(data))
		numbers.UseNumber() // a float64 would be printed in another form
		err = numbers.Decode(&cases)
	}
	if err != nil {
		t.Fatalf("the conformance cases in %s: %v", path, err)
	}
	return cases
}

// For reports whether the case applies to a server in cluster mode, or to a standalone one.
func (c *ConformanceCase) For(cluster bool) bool {
	return !c.Skipped && (c.Tags != "cluster" || cluster) && (c.Tags != "standalone" || !cluster)
}

// Args splits the i-th command into arguments. Quotes group words and are removed.
func (c *ConformanceCase) Args(i int) (args [][]byte) {
	line := c.Command[i]
	var word []byte
	quote, in := byte(0), false
	for j := range len(line) {
		switch b := line[j]; {
		case quote != 0 && b == quote:
			quote = 0
		case quote == 0 && (b == '"' || b == '\''):
			quote, in = b, true
		case quote == 0 && b == ' ':
			if in {
				args = append(args, word)
			}
			word, in = nil, false
		default:
			word, in = append(word, b), true
		}
	}
	if in {
		args = append(args, word)
	}
	if c.Binary {
		for i, arg := range args {
			if text, err := strconv.Unquote(`"` + strings.ReplaceAll(string(arg), `"`, `\"`) + `"`); err == nil {
				args[i] = []byte(text)
			}
		}
	}
	return args
}

// Differs describes how a reply to the i-th command differs from the expected one, or returns "". The reply must have
// its JSON shape, but numbers may be of any type.
func (c *ConformanceCase) Differs(i int, reply any) string {
	got, want := reply, c.Result[i]
	if c.SortResult {
		got, want = Sorted(got), Sorted(want)
	}
	if fmt.Sprint(got) == fmt.Sprint(want) {
		return ""
	}
	return fmt.Sprintf("%s: %v, want %v", c.Command[i], got, want)
}

// Sorted sorts a list, and the lists nested in it, by printed form. Other values are returned unchanged.
func Sorted(v any) any {
	list, ok := v.([]any)
	if !ok {
		return v
	}
	list = slices.Clone(list)
	for i := range list {
		list[i] = Sorted(list[i])
	}
	slices.SortFunc(list, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	return list
}
