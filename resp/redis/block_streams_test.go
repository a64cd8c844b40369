package redis

import (
	"testing"

	"github.com/kindredkv/kindred/cluster"
)

// A blocked client gets the entries of one stream even if another fails. Those of a group would not be sent again.
func TestBlockedReadOfSeveralStreamsSurvivesTheFailureOfOne(t *testing.T) {
	const group = "xreadgroup group g c noack block 0 streams a b > >"
	for _, c := range []struct {
		wait, change string
		err          error
	}{
		{group, "del b", nil},
		{group, "set b x", nil},
		{group, "ping", cluster.ErrNoQuorum},
		{"xread block 0 streams a b $ $", "set b x", nil},
	} {
		waiters(t, func(t *testing.T, n *node, dial func() *client) {
			reader, writer := dial(), dial()
			writer.do("xgroup create a g $ mkstream")
			writer.do("xgroup create b g $ mkstream")
			reader.wait(c.wait)
			n.cluster.fail = func(cmd *cluster.Command) error {
				if string(cmd.Args[0]) == "kindred.xreadgroup" && string(cmd.Args[1]) == "b" {
					return c.err
				}
				return nil
			}
			for _, line := range []string{"multi", "xadd a 1 f v", c.change, "exec"} {
				writer.do(line)
			}
			reader.expect("[[a [[1-0 [f v]]]]]")
		})
	}
}
