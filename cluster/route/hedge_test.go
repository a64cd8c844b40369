package route

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/transport"
)

// TestArrival checks which commands get extra time. Half a million short members are as much work as tens of megabytes:
// without extra time they would be hedged repeatedly while the first node is still working.
func TestArrival(t *testing.T) {
	command := func(n int, arg string) []*coordinator.Command {
		c := &coordinator.Command{}
		for range n {
			c.Args = append(c.Args, []byte(arg))
		}
		return []*coordinator.Command{c}
	}
	value := strings.Repeat("v", 16<<20)
	for _, test := range []struct {
		name     string
		commands []*coordinator.Command
		atLeast  time.Duration
		atMost   time.Duration
	}{
		{"a short one", command(3, "k"), 0, 0},
		{"a few hundred fields", command(800, "field"), 0, 0},
		{"a pipeline of short ones", slices.Repeat(command(3, "k"), 2000), 0, 0},
		{"a large value", command(1, value), transport.TransferTime(len(value)), transport.TransferTime(len(value))},
		{"half a million members", command(500_000, "member"), 3 * time.Second, 10 * time.Second},
	} {
		if got := arrival(test.commands); got < test.atLeast || got > test.atMost {
			t.Errorf("%s: %s, want %s to %s", test.name, got, test.atLeast, test.atMost)
		}
	}
}
