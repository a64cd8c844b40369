package config

import (
	"strings"
	"testing"
)

func TestSerialKeys(t *testing.T) {
	for value, want := range map[string]struct{ patterns, refusal string }{
		"":                          {},
		"lock:*  bull:{mail}:*":     {patterns: "lock:* bull:{mail}:*"},
		"zürich:* [#]* a[,]":        {patterns: "zürich:* [#]* a[,]"},
		"lock:*,bull:*":             {refusal: "separated by spaces"},
		"lock, bull":                {refusal: "separated by spaces"},
		"lock:* # for the payments": {refusal: "a line of its own"},
		"z\xfcrich:*":               {refusal: "UTF-8"},
		strings.Repeat("a ", 3000):  {refusal: "at most 4096 bytes"},
	} {
		l := NewLive(Default(), "")
		err := l.Set("serial-keys", value)
		if (err == nil) != (want.refusal == "") || (err != nil && !strings.Contains(err.Error(), want.refusal)) {
			t.Errorf("%.40q: %v", value, err)
		}
		if got := l.Get("serial-keys")[1]; got != want.patterns {
			t.Errorf("%.40q gives %q", value, got)
		}
	}
}
