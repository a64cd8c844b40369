package replication

import (
	"cmp"
	"errors"
	"strconv"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// Up to readBatch keys are read at once, and about readBytes. The first batch has firstBatch keys.
const readBatch, firstBatch, readBytes = 512, 8, 8 << 20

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
	changelog.Change        // without an effect
	deadline         int64  // Unix milliseconds; 0: none
	payload          []byte // as DUMP gives it; empty if the key does not exist
	err              error  // why it could not be read
}

// read reads keys, each with its version.
func (r *reader) read(c command.Cluster, keys []object.Key) []value {
	batch := make([]*cluster.Command, len(keys))
	for i, key := range keys {
		batch[i] = keyspace.KeyCommand("kindred.replicate", key, cluster.Read|cluster.Idempotent|cluster.NoTouch)
	}
	done := make(chan struct{})
	if len(batch) > 0 && !c.Execute(batch, func() { close(done) }) {
		<-done
	}
	values, bytes := make([]value, len(keys)), 0
	for i := range values {
		v := &values[i]
		v.Key, v.err = keys[i], batch[i].Err
		if v.err == nil {
			v.err = v.parse(batch[i].Reply)
		}
		bytes += len(v.payload)
	}
	r.adapt(len(keys), bytes)
	return values
}

func (v *value) parse(reply []byte) error {
	var numbers [4]uint64
	fields, _, err := cutStrings(reply)
	if err != nil || len(fields) != len(numbers)+1 {
		return &replyError{reply}
	}
	for i := range numbers {
		var bad error
		numbers[i], bad = strconv.ParseUint(string(fields[i]), 10, 64)
		err = errors.Join(err, bad)
	}
	v.After = changelog.Version{Digest: causal.Digest(numbers[0]), Time: causal.Time(numbers[1])}
	v.Large, v.deadline, v.payload = numbers[2] == 1, int64(numbers[3]), fields[len(numbers)]
	return err
}

// change replaces whatever a replica has of the key.
func (v *value) change() changelog.Change {
	c, name := v.Change, []byte(v.Key.Name)
	if len(v.payload) == 0 {
		c.Effect = encodeCommand([]byte("DEL"), name)
		return c
	}
	c.Effect = encodeCommand(
		[]byte("RESTORE"), name, number(v.deadline), v.payload, []byte("REPLACE"), []byte("ABSTTL"))
	return c
}
