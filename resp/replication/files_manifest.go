package replication

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// parseManifest parses lines such as "file NAME seq 1 type b". Type b is the base, i an increment, and h a file that
// awaits removal.
func parseManifest(text string) (names []string, err error) {
	base := ""
	type increment struct {
		seq  int
		name string
	}
	var increments []increment
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		fields, err := manifestLine(line)
		seq, notNumber := strconv.Atoi(fields["seq"])
		name := fields["file"]
		if err != nil || notNumber != nil || name == "" || filepath.Base(name) != name {
			return nil, fmt.Errorf("%w: %.100q is no line of a manifest", ErrFormat, line)
		}
		switch fields["type"] {
		case "b":
			if base != "" {
				return nil, fmt.Errorf("%w: a manifest with two bases", ErrFormat)
			}
			base = name
		case "i":
			increments = append(increments, increment{seq, name})
		case "h":
		default:
			return nil, fmt.Errorf("%w: %.100q is no line of a manifest", ErrFormat, line)
		}
	}
	if base != "" {
		names = append(names, base)
	}
	slices.SortStableFunc(increments, func(a, b increment) int { return a.seq - b.seq })
	for _, i := range increments {
		names = append(names, i.name)
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%w: a manifest without files", ErrFormat)
	}
	return names, nil
}

// manifestLine parses pairs of words. A name with spaces is quoted.
func manifestLine(line string) (map[string]string, error) {
	fields := map[string]string{}
	for line != "" {
		name, rest, ok := strings.Cut(line, " ")
		if !ok {
			return nil, ErrFormat
		}
		rest = strings.TrimLeft(rest, " ")
		value, after, _ := strings.Cut(rest, " ")
		if strings.HasPrefix(rest, `"`) {
			quoted, err := strconv.QuotedPrefix(rest)
			if err != nil {
				return nil, err
			}
			if value, err = strconv.Unquote(quoted); err != nil {
				return nil, err
			}
			after = rest[len(quoted):]
		}
		fields[name] = value
		line = strings.TrimLeft(after, " ")
	}
	return fields, nil
}
