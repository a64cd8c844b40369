package cli

import (
	"strings"
	"testing"
)

func TestOutcomeOfAChange(t *testing.T) {
	for _, c := range []struct{ before, after, want string }{
		{"leaving", "", ""},
		{"leaving", "removed", ""},
		{"leaving", "member", "was canceled"},
		{"joining", "member", ""},
		{"joining", "joining", ""}, // a standby
		{"joining", "", "removed before it had joined"},
		{"member", "", ""},
	} {
		var after []member
		if c.after != "" {
			after = []member{{ID: "a", State: c.after}}
		}
		got := errorText(checkOutcome([]member{{ID: "a", State: c.before}}, after))
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("from %s to %q: %q, want %q", c.before, c.after, got, c.want)
		}
	}
}
