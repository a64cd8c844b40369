package redis

import (
	"testing"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/replication"
)

// A write that has missed its quorum can be concurrent with the next one. No client could resolve that conflict.
func TestCheckpointWithSiblingsIsRead(t *testing.T) {
	n := newKeyspace(t)
	n.settings.ConflictError = true
	conn, writer := replication.NewLocalConn(n.Handler, "follow"), n.NewInner("test")
	if got, err := conn.ReadMark("k"); got != nil || err != nil {
		t.Errorf("a missing checkpoint is %q, %v", got, err)
	}
	writer.Select(command.CheckpointDatabase)
	_, reply, _ := command.Header(writer.Run(batchOf("SIBLINGS k")))
	token, _, _ := command.BulkOf(reply)
	context := " CONTEXT " + string(token)
	for _, value := range []string{"1", "2"} {
		writer.Run(batchOf("SET k " + value + context))
		if got, err := conn.ReadMark("k"); string(got) != value || err != nil {
			t.Errorf("the checkpoint %s is read as %q, %v", value, got, err)
		}
	}
}
