package coordinator

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/wire"
)

// The flags before a command in KindRunWithIDs. The ids that they announce follow them.
const (
	hasRequestID = 1 << iota
	hasAuthor
	isSilent
)

// runFlagsOf returns the flags that a peer with a protocol version is sent.
func runFlagsOf(c *Command, version uint8) (flags byte) {
	if c.RequestID.IsSet() && version >= transport.Version20 {
		flags |= hasRequestID
	}
	if c.By != 0 && c.Mode&Write != 0 && version >= transport.VersionAuthors {
		flags |= hasAuthor
	}
	if c.Silent && version >= transport.VersionAuthors {
		flags |= isSilent
	}
	return flags
}

func appendRunFlags(b []byte, c *Command, version uint8) []byte {
	flags := runFlagsOf(c, version)
	b = append(b, flags)
	if flags&hasRequestID != 0 {
		b = appendRequestID(b, c.RequestID)
	}
	if flags&hasAuthor != 0 {
		b = binary.BigEndian.AppendUint64(b, c.By)
	}
	return b
}

func readRunFlags(r *wire.Reader, c *Command) {
	flags := r.Byte()
	c.Silent = flags&isSilent != 0
	if flags&hasRequestID != 0 {
		c.RequestID = readRequestID(r)
	}
	if flags&hasAuthor != 0 {
		c.By = r.Uint64()
	}
}
