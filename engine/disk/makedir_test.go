package disk

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// All directories that Open has created survive a power loss.
func TestDirectoryOutlivesPowerCut(t *testing.T) {
	for _, dir := range []string{"/store", "/data/1", "/srv/kindred/data/1"} {
		t.Run(dir, func(t *testing.T) {
			disk := vfs.NewCrashableMem()
			o := testOptions(t, disk)
			o.Dir, o.Sync = dir, SyncAlways
			s := open(t, o)
			put(t, s, "k", "v")
			after := disk.CrashClone(vfs.CrashCloneCfg{})
			closeDisk(t, s)

			o.FS = after
			s = open(t, o)
			defer closeDisk(t, s)
			if got := value(t, s, "k"); got != "v" {
				t.Errorf("after a power cut the key has %q", got)
			}
		})
	}
}
