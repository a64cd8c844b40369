package keyspace

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/internal/wire"
)

// foundKey is a key with its place.
type foundKey struct {
	cursor uint64
	name   string
}

// Scan makes one step of an iteration. Every reader walks its slots from the cursor on and stops after about Count keys; the
// step ends where the first of them stopped.
func (k *Keyspace) Scan(ctx context.Context, r ScanRequest) (all ScanResult, err error) {
	begin := placeShown(r.Cursor)
	for from := begin; from < peers.EndOfKeys; {
		keys, end, err := k.scanFrom(ctx, r, from)
		if err != nil {
			return ScanResult{}, err
		}
		all.Keys = append(all.Keys, keys...)
		if end == peers.EndOfKeys {
			break
		}
		// A node of an earlier version may stop among keys that the client's cursor does not tell apart.
		if all.Next = shownCursor(end); all.Next > shownCursor(begin) {
			return all, nil
		}
		from = end
	}
	all.Next = 0
	return all, nil
}

// scanFrom is Scan from a place on, up to the place that it returns.
func (k *Keyspace) scanFrom(ctx context.Context, r ScanRequest, from uint64) (keys []string, end uint64, err error) {
	choice := r.Quorum.Or(k.peers.Settings().Quorum)
	readers, err := k.readers(r.Scope, r.Slot, choice)
	if err != nil {
		return nil, 0, err
	}
	for reader := range readers {
		id := reader.id
		r.Expired = r.Expired && (id == k.peers.Self || k.peers.Speaks(string(id), transport.VersionClusterAdmin))
	}
	answers, err := k.each(ctx, readers, peers.KindScan, appendScan(nil, r, from))
	if err != nil {
		return nil, 0, err
	}
	var found []foundKey
	end = peers.EndOfKeys
	for _, a := range answers {
		stopped, keys, err := decodeScan(a)
		if err != nil {
			return nil, 0, err
		}
		end = min(end, stopped)
		found = append(found, keys...)
	}
	if whole := end &^ (1<<untoldBits - 1); whole > from {
		end = whole // the next step begins there, and gives the keys from there on
	}
	keys, doubts := compare(found, end, readers, r.DB)
	if r.Expired {
		for _, key := range doubts {
			keys = append(keys, key.Name)
		}
		return keys, end, nil
	}
	more, err := doubts.settle(ctx, k, choice)
	return append(keys, more...), end, err
}

// compare puts together what the readers found before the end of the step.
func compare(found []foundKey, end uint64, readers parts, db uint8) (keys []string, doubts doubtful) {
	slices.SortFunc(found, func(a, b foundKey) int {
		return cmp.Or(cmp.Compare(a.cursor, b.cursor), cmp.Compare(a.name, b.name))
	})
	for len(found) > 0 && found[0].cursor < end {
		f := found[0]
		shown, asked := 0, 0
		for shown < len(found) && found[shown] == f {
			shown++
		}
		found = found[shown:]
		for _, set := range readers {
			if set.Has(peers.PositionOf(f.cursor).Slot) {
				asked++
			}
		}
		if shown == asked {
			keys = append(keys, f.name)
		} else {
			doubts = append(doubts, object.Key{DB: db, Name: f.name})
		}
	}
	return keys, doubts
}

func appendScan(b []byte, r ScanRequest, from uint64) []byte {
	if r.Expired {
		r.Kind = withExpired
	}
	b = append(b, r.DB, byte(r.Kind))
	b = binary.BigEndian.AppendUint64(b, from)
	b = binary.BigEndian.AppendUint32(b, uint32(min(max(1, r.Count), maxScanCount)))
	return append(b, r.Match...)
}

const (
	// withExpired stands in the place of a type in a request for ScanRequest.Expired.
	withExpired object.Kind = 0xff

	// maxScanCount bounds what one step holds in memory.
	maxScanCount = 1 << 20
	// scanOthers is how many keys a step passes that its client does not see, as those of other databases and removed ones. With Redis a
	// few keys are one step, whatever there was beside them.
	scanOthers = 1000
)

// serveScan answers with the place where it stopped and the keys found before it, each with its place.
func (k *Keyspace) serveScan(hints bool, payload []byte) ([]byte, error) {
	set, b, err := peers.TakeSlots(payload)
	r := wire.NewReader(b)
	db, kind := r.Byte(), object.Kind(r.Byte())
	start, budget, match := r.Uint64(), int(r.Uint32()), string(r.Rest())
	if err != nil || r.Failed() {
		return nil, coordinator.ErrMalformed
	}
	from := peers.PositionOf(start)
	now := k.now().UnixMilli()
	if kind == withExpired {
		kind, now = object.None, 0
	}

	out := binary.BigEndian.AppendUint64(nil, peers.EndOfKeys)
	last := uint64(peers.EndOfKeys)
	others := max(scanOthers, budget)
	err = k.walk(hints)(set, from, func(p engine.Place, key object.Key, o *object.Object) bool {
		cursor := peers.CursorAt(p)
		if (budget <= 0 || others <= 0) && cursor>>untoldBits != last>>untoldBits {
			// All keys that a client's cursor does not tell apart belong to one step.
			binary.BigEndian.PutUint64(out, cursor)
			return false
		}
		last = cursor
		if key.DB != db || isGone(o, now) {
			others--
			return true
		}
		budget--
		switch {
		case kind != object.None && o.Kind() != kind:
		case match != "" && !glob.Match(match, key.Name):
		default:
			out = binary.BigEndian.AppendUint64(out, cursor)
			out = wire.AppendBytes(out, key.Name)
		}
		return true
	})
	return out, err
}

func decodeScan(b []byte) (stopped uint64, keys []foundKey, err error) {
	r := wire.NewReader(b)
	stopped = r.Uint64()
	for r.Len() > 0 {
		keys = append(keys, foundKey{r.Uint64(), r.Text()})
	}
	if r.Failed() {
		return 0, nil, coordinator.ErrMalformed
	}
	return stopped, keys, nil
}

// isGone reports whether clients see nothing of an object: it was removed, or it or all its fields have expired.
func isGone(o *object.Object, now int64) bool {
	return o.Tombstone() || o.Expired(now) || kind.Shown(o, now).Tombstone()
}
