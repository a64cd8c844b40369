package redis

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/ring"
)

// failingDraws draws the key "deleted" some times, and then fails, as do its scans.
type failingDraws struct {
	listedKeys
	left int
	err  error
}

func (f *failingDraws) RandomKey(context.Context, uint8, ring.Quorum) (string, bool, error) {
	if f.left--; f.left < 0 {
		return "", false, f.err
	}
	return "deleted", true, nil
}

func (f *failingDraws) Scan(context.Context, keyspace.ScanRequest) (keyspace.ScanResult, error) {
	return keyspace.ScanResult{}, f.err
}

// RANDOMKEY draws again after a key that its transaction has deleted, and in the end lists all keys.
func TestRandomKeyInATransactionReportsLaterErrors(t *testing.T) {
	const script = "redis.call('del', KEYS[1]) return redis.pcall('randomkey')"
	for code, err := range map[string]error{"NOQUORUM": cluster.ErrNoQuorum, "CLUSTERDOWN": cluster.ErrClusterDown} {
		for _, draws := range []int{0, 1, 1000} {
			n := newKeyspace(t)
			s := n.session()
			n.expect(t, s, "MSET deleted v other v", "OK")
			n.Handler.Cluster = &failingDraws{listedKeys{n.cluster}, draws, err}
			request := [][]byte{[]byte("EVAL"), []byte(script), []byte("1"), []byte("deleted")}
			if got := fmt.Sprint(n.reply(t, s, [][][]byte{request})); !strings.Contains(got, code) {
				t.Errorf("%s after %d draws: %s", code, draws, got)
			}
			if code == "CLUSTERDOWN" { // which means that nothing has changed
				n.expect(t, s, "GET deleted", "v")
			}
		}
	}
}
