package eval

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/kindredkv/kindred/cluster/metadata"
)

// Some applications put their data into the text of a script.
func TestEvalSharesABoundedNumberOfScripts(t *testing.T) {
	for size, want := range map[int]int{10: 1000, 1 << 20: 4} {
		synctest.Test(t, func(t *testing.T) {
			s := &scripts{}
			s.clearCache()
			s.share(metadata.Standalone())
			for run := range 2 * (want + 5) {
				c, err := s.compile(fmt.Appendf(bytes.Repeat([]byte("-"), size-4), "%04d", run/2))
				synctest.Wait()
				if err != nil || s.find([]byte(c.SHA)) != c {
					t.Fatalf("script %d is not cached: %v", run/2, err)
				}
			}
			_, err := s.load("return 1")
			if got := len(s.shared.List(scriptPrefix)); err != nil || got != want+1 {
				t.Errorf("%d scripts are stored, want %d of %d bytes and a loaded one: %v", got, want, size, err)
			}
		})
	}
}
