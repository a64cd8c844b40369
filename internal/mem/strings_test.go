package mem

import (
	"bytes"
	"testing"
)

func TestStringsOutliveTheirSources(t *testing.T) {
	var s Strings
	var all []string
	for n := range 2 * stringChunk {
		source := bytes.Repeat([]byte{byte(n)}, n)
		all = append(all, s.Of(source))
		clear(source)
	}
	for n, got := range all {
		if got != string(bytes.Repeat([]byte{byte(n)}, n)) {
			t.Fatalf("the string of %d bytes is %q", n, got)
		}
	}
}
