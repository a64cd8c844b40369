package coordinator

import (
	"testing"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/wire"
)

// A peer gets only the flags that its version knows.
func TestRunFlags(t *testing.T) {
	sent := Command{Mode: Write, RequestID: sampleID, By: 7, Silent: true}
	for version, want := range map[uint8]Command{
		4: {}, transport.VersionRetransmit: {RequestID: sampleID}, transport.VersionAuthors: sent,
	} {
		var got Command
		r := wire.NewReader(appendRunFlags(nil, &sent, version))
		readRunFlags(&r, &got)
		if !r.Done() || got.RequestID != want.RequestID || got.By != want.By || got.Silent != want.Silent {
			t.Errorf("version %d gets %+v", version, got)
		}
	}
}
