package cli

import (
	"errors"
	"testing"
)

func TestProtectedModeIsExplained(t *testing.T) {
	refusal := errors.New("DENIED Redis is running in protected mode because protected mode is enabled")
	const want = "node:6379: the node is in protected mode, and serves only its own machine until it has a password"
	if got := explain("node:6379", refusal).Error(); got != want {
		t.Error(got)
	}
}
