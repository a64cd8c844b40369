package cli

import (
	"errors"
	"testing"

	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/server/archive"
)

func TestRestoreLearnsOfARefusedPartBeforeItSendsTheNext(t *testing.T) {
	for _, form := range []backup.Form{backup.First, backup.More, backup.Range} {
		w := restoreWriter{
			restorer: &restorer{RestoreCommand: &RestoreCommand{}, manifest: &archive.Manifest{}},
			node:     replaying("*4\r\n:0\r\n:0\r\n:1\r\n+MISCONF\r\n"),
		}
		err := w.record(backup.Record{Form: form, Key: object.Key{Name: "k"}, Size: 4, Object: []byte("part")})
		if !errors.As(err, new(refusal)) {
			t.Errorf("form %d: %v", form, err)
		}
	}
}
