package replication

import (
	"errors"
	"strconv"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// readBatch is how many keys are read at once.
const readBatch = 512

// value is a key as a quorum has it.
type value struct {
	changelog.Change        // without an effect
	deadline         int64  // Unix milliseconds; 0: none
	payload          []byte // as DUMP gives it; empty if the key does not exist
	err              error  // why it could not be read
}

// read reads keys, each with its version.
func read(c command.Cluster, keys []object.Key) []value {
	batch := make([]*cluster.Command, len(keys))
	for i, key := range keys {
		batch[i] = keyspace.KeyCommand("kindred.replicate", key, cluster.Read|cluster.Idempotent|cluster.NoTouch)
	}
	done := make(chan struct{})
	if len(batch) > 0 && !c.Execute(batch, func() { close(done) }) {
		<-done
	}
	values := make([]value, len(keys))
	for i := range values {
		v := &values[i]
		v.Key, v.err = keys[i], batch[i].Err
		if v.err == nil {
			v.err = v.parse(batch[i].Reply)
		}
	}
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
