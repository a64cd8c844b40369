package replication

import (
	"cmp"
	"strconv"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/rdb"
)

// Up to readBatch keys are read at once, and about readBytes. The first batch has firstBatch keys.
const readBatch, firstBatch, readBytes = 512, 8, 8 << 20

// strict is the quorum of all scans and reads for a replica. A fallback has only hints, so the replica would lose the
// keys that it lacks.
var strict = ring.Quorum{Strict: ring.Strict}

// reader reads keys in batches whose size follows that of the latest values.
type reader struct{ keys int }

// limit returns how many keys to read next.
func (r *reader) limit() int { return cmp.Or(r.keys, firstBatch) }

// adapt sets the limit after a batch. It at most doubles, since a few small values say little about the others.
func (r *reader) adapt(keys, bytes int) {
	if keys > 0 {
		r.keys = min(readBatch, 2*r.limit(), max(1, readBytes*keys/max(bytes, 1)))
	}
}

// value is a key as a quorum has it.
type value struct {
	changelog.Change            // without an effect until fetch
	deadline         int64      // Unix milliseconds; 0: none
	payload          rdb.Pieces // as DUMP gives it; empty if the key does not exist
	err              error      // why it could not be read
	command          *cluster.Command
}

// read reads keys, each with its version. Long values arrive in pieces, since they may exceed a message between nodes.
// The caller must drop the values.
func (r *reader) read(c command.Cluster, keys []object.Key) []value {
	const mode = cluster.Read | cluster.Idempotent | cluster.NoTouch | cluster.Paged
	batch := make([]*cluster.Command, len(keys))
	for i, key := range keys {
		batch[i] = keyspace.KeyCommand("kindred.replicate", key, mode)
		batch[i].Quorum = strict
	}
	done := make(chan struct{})
	if len(batch) > 0 && !c.Execute(batch, func() { close(done) }) {
		<-done
	}
	values, bytes := make([]value, len(keys)), 0
	for i := range values {
		v := &values[i]
		v.Key, v.err, v.command = keys[i], batch[i].Err, batch[i]
		if v.err == nil {
			v.err = v.parse(batch[i].Reply, batch[i].Remainder)
		}
		bytes += v.payload.Size
	}
	r.adapt(len(keys), bytes)
	return values
}

// drop discards the pieces that were not read.
func drop(values []value) {
	for i := range values {
		values[i].command.Drop()
	}
}

// parse reads the reply of kindred.replicate, whose payload a remainder may continue.
func (v *value) parse(reply []byte, remainder cluster.Remainder) error {
	var numbers [4]uint64
	n, rest, ok := command.Header(reply)
	ok = ok && reply[0] == '*' && n == len(numbers)+1
	for i := 0; ok && i < len(numbers); i++ {
		var text []byte
		var err error
		text, rest, ok = command.BulkOf(rest)
		numbers[i], err = strconv.ParseUint(string(text), 10, 64)
		ok = ok && err == nil
	}
	size, rest, sized := command.Header(rest)
	if !ok || !sized || size < 0 || len(rest) == 0 || (len(rest) < size && remainder == nil) {
		return &replyError{reply}
	}
	v.After = changelog.Version{Digest: causal.Digest(numbers[0]), Time: causal.Time(numbers[1])}
	v.Large, v.deadline = numbers[2] == 1, int64(numbers[3])
	v.payload = rdb.Pieces{Size: size, First: rest[:min(len(rest), size)]}
	if remainder != nil {
		v.payload.Next = remainder.Next
	}
	return nil
}

// fetch reads the remaining pieces, and sets the effect that replaces whatever a replica has of the key.
func (v *value) fetch() error {
	if v.err != nil {
		return v.err
	}
	name := []byte(v.Key.Name)
	if v.payload.Size == 0 {
		v.Effect = encodeCommand([]byte("DEL"), name)
		return nil
	}
	payload, err := v.payload.Whole()
	if err != nil {
		return err
	}
	v.Effect = encodeCommand([]byte("RESTORE"), name, number(v.deadline), payload, []byte("REPLACE"), []byte("ABSTTL"))
	return nil
}
