package resp

import (
	"reflect"
	"strings"
	"testing"
)

func TestSplitWords(t *testing.T) {
	for in, want := range map[string][]string{
		``:                        nil,
		" \t\v\f\r ":              nil,
		`a  b	c`:                  {"a", "b", "c"},
		`a` + "\v" + `b`:          {"a\vb"},
		`"a b" ''  ""`:            {"a b", "", ""},
		`foo"bar" x`:              {"foobar", "x"},
		`foo'b"r'`:                {`foob"r`},
		`"\n\r\t\b\a\\\"\q\x4g"`:  {"\n\r\t\b\a\\\"qx4g"},
		`"\x00\xfF"`:              {"\x00\xff"},
		`'\n\'\x41'`:              {`\n'\x41`},
		`back\slash \"`:           nil, // unbalanced
		`"a`:                      nil,
		`'a`:                      nil,
		`"a"b`:                    nil,
		`'a'b`:                    nil,
		`"a\`:                     nil,
		`"a\"`:                    nil,
		`back\slash`:              {`back\slash`},
		strings.Repeat("x ", 300): strings.Fields(strings.Repeat("x ", 300)),
	} {
		got, ok := splitWords([]byte(in), nil)
		if ok != (want != nil || strings.TrimSpace(in) == "") || (ok && !reflect.DeepEqual(wordTexts(got), want)) {
			t.Errorf("%q: got %q %v, want %q", in, got, ok, want)
		}
	}
}

func wordTexts(words [][]byte) (out []string) {
	for _, w := range words {
		out = append(out, string(w))
	}
	return out
}
