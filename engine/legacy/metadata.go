package legacy

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/kindredkv/kindred/engine/disk"
)

// metaClean names the row that is present after a clean shutdown.
const metaClean = "clean"

// metadata is what a store recorded about itself. It is zero if there are no such rows.
type metadata struct {
	node, epoch, ceiling uint64
	oldestLog            uint64 // the first of Pebble's logs that may have rows which the tables lack
	recent               uint64 // the last epoch that knew recent files << 32 | the epoch whose commits in them count
	clean                bool
	entries              map[string][]byte // of other packages
}

func readMetadata(rows scanner) (m metadata, err error) {
	m.entries = map[string][]byte{}
	numbers := map[string]*uint64{
		"node": &m.node, "epoch": &m.epoch, "ceiling": &m.ceiling, "logs": &m.oldestLog, "recent": &m.recent,
	}
	err = each(rows, metaStart, metaEnd, func(key, value []byte) error {
		name := string(key[len(metaStart):])
		m.clean = m.clean || name == metaClean
		if entry, ok := strings.CutPrefix(name, "x-"); ok {
			m.entries[entry] = append([]byte{}, value...)
		}
		if number := numbers[name]; number != nil {
			if len(value) != 8 {
				return fmt.Errorf("%w: %s has %d bytes", disk.ErrCorrupt, name, len(value))
			}
			*number = binary.BigEndian.Uint64(value)
		}
		return nil
	})
	return m, err
}
