package command

import (
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

// A checkpoint key is in the slot that it covers, is unique, and is recognized.
func TestCheckpointKeys(t *testing.T) {
	seen := map[string]bool{}
	for slot := range object.Slot(object.Slots) {
		for _, db := range []int{0, 15} {
			name := CheckpointKey(slot, db)
			if object.SlotOf(name) != slot || seen[name] || !IsCheckpoint(CheckpointDatabase, name) ||
				IsCheckpoint(db, name) {
				t.Fatalf("slot %d, database %d: %q", slot, db, name)
			}
			seen[name] = true
		}
	}
	for _, name := range []string{"", "a", "{a}0", "{}", "0}"} {
		if IsCheckpoint(CheckpointDatabase, name) {
			t.Errorf("%q is mistaken for a checkpoint", name)
		}
	}
}
