package config

import (
	"encoding/binary"
	"errors"
	"strings"
	"unicode/utf16"
)

// errNotText is the error for a file that contains NUL bytes after decoding.
var errNotText = errors.New("the file is not text, or is UTF-16 without a byte order mark: save it as UTF-8")

// byteOrderMark starts the files of some editors, and appears inside concatenations of such files.
const byteOrderMark = "\ufeff"

// decode returns the text of a configuration file: UTF-8 with or without a byte order mark, or UTF-16 with one. The
// line ends of classic Mac OS, where a file has no others, become \n.
func decode(b []byte) (string, error) {
	text := string(b)
	switch {
	case strings.HasPrefix(text, "\xff\xfe"):
		text = fromUTF16(b, binary.LittleEndian)
	case strings.HasPrefix(text, "\xfe\xff"):
		text = fromUTF16(b, binary.BigEndian)
	}
	if strings.Contains(text, "\x00") {
		return "", errNotText
	}
	text = strings.ReplaceAll(text, byteOrderMark, "")
	if !strings.Contains(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	return text, nil
}

func fromUTF16(b []byte, order binary.ByteOrder) string {
	units := make([]uint16, len(b)/2)
	for i := range units {
		units[i] = order.Uint16(b[2*i:])
	}
	return string(utf16.Decode(units))
}

// Errors for common mistakes that would otherwise get a misleading message.
const (
	errComment valueError = "a comment must be on its own line and begin with #"
	errQuotes  valueError = `quotes must be straight, " or '`
)

// splitDirective splits a line of a file; comments and blank lines have no words. A non-breaking space counts as a
// space unless the line has quotes, where it may be intended.
func splitDirective(line string) ([]string, error) {
	if !strings.ContainsAny(line, `"'`) {
		line = strings.ReplaceAll(line, "\u00a0", " ")
	}
	line = strings.Trim(line, " \t\r\n\v\f\x1a")
	switch {
	case line == "" || line[0] == '#':
		return nil, nil
	case line[0] == ';', strings.HasPrefix(line, "//"):
		return nil, errComment
	}
	words, err := SplitLine(line)
	if before, _, found := strings.Cut(line, " #"); err != nil && found {
		if _, beforeErr := SplitLine(before); beforeErr == nil {
			return nil, errComment // the comment contains a quote, as in don't
		}
	}
	for _, word := range words {
		for _, quote := range []string{"“", "”", "„", "‘", "’", "«"} {
			if strings.HasPrefix(word, quote) && !strings.Contains(line, `"`+quote) {
				return nil, errQuotes
			}
		}
	}
	return words, err
}

// commented reports whether a line of a file seems to have a trailing comment. User lines are exempt, because ACL rules
// may begin with #.
func (s *statement) commented() bool {
	if s.dir == "" || s.err != nil || s.name == "user" {
		return false
	}
	for i, word := range s.words {
		if word == "#" || (i > 0 && strings.HasPrefix(word, "#")) {
			return true
		}
	}
	return false
}
