//go:build mutants

package peers

import (
	"bytes"
	"os"
	"os/exec"
	"testing"
)

func TestMutants(t *testing.T) {
	cmd := exec.Command(os.Args[0], "-test.run=TestHasOthers")
	cmd.Env = append(os.Environ(), "KINDRED_MUTANT=bootstrap-from-one")
	if out, _ := cmd.CombinedOutput(); !bytes.Contains(out, []byte("--- FAIL")) {
		t.Errorf("not caught:\n%s", out)
	}
}
