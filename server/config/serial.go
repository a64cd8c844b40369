package config

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/kindredkv/kindred/internal/glob"
)

// maxPatternBytes bounds all patterns of a node together, because they are gossiped with its member record.
const maxPatternBytes = 4096

func serialKeysRow() Directive {
	patterns := kind[[]string]{
		syntax: "PATTERN…", multi: true, parse: parsePatterns,
		format: func(list []string) string { return strings.Join(list, " ") },
	}
	d := mutable(row("serial-keys", "", patterns, func(c *Config) *[]string { return &c.SerialKeys },
		"Glob patterns of the keys whose commands are strictly serializable, and are refused without a majority. "+
			"Repeated lines add up. Every node applies the patterns of all nodes."))
	d.gathers = true
	return d
}

func parsePatterns(words, _ []string) (list []string, err error) {
	all := strings.Join(words, " ")
	if len(all) > maxPatternBytes {
		return nil, fmt.Errorf("the patterns must have at most %d bytes together", maxPatternBytes)
	}
	for pattern := range strings.FieldsSeq(all) {
		switch {
		case !utf8.ValidString(pattern) || strings.ContainsFunc(pattern, unicode.IsControl):
			return nil, errors.New("a pattern must be UTF-8 without control characters; ? matches any byte")
		case strings.HasSuffix(pattern, ",") || strings.Contains(pattern, "*,"):
			return nil, errors.New("patterns are separated by spaces; [,] matches a comma")
		case strings.HasPrefix(pattern, "#"):
			return nil, errors.New("a comment needs a line of its own; [#] matches a number sign")
		}
		if err := glob.Check(pattern); err != nil {
			return nil, err
		}
		list = append(list, pattern)
	}
	return list, nil
}
