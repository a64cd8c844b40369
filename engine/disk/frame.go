package disk

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// frameHeaderBytes is the encoded size of a frameHeader: its fields in little-endian order, and their checksum.
const frameHeaderBytes = 4*8 + 4 + 4

// frameHeader precedes each run of whole entries in a segment. A frame may be empty.
type frameHeader struct {
	salt     uint64   // of the segment; random, so that no client's value can pass for a frame
	start    Position // of the payload
	synced   Position // the log was durable up to here before this frame was written
	length   uint64   // of the payload
	checksum uint32   // of the payload
}

// sealFrame fills in the header at the start of frame, whose remainder is the payload.
func sealFrame(frame []byte, salt uint64, start, synced Position) {
	payload := frame[frameHeaderBytes:]
	binary.LittleEndian.PutUint64(frame, salt)
	binary.LittleEndian.PutUint64(frame[8:], uint64(start))
	binary.LittleEndian.PutUint64(frame[16:], uint64(synced))
	binary.LittleEndian.PutUint64(frame[24:], uint64(len(payload)))
	binary.LittleEndian.PutUint32(frame[32:], checksum(payload))
	binary.LittleEndian.PutUint32(frame[36:], checksum(frame[:36]))
}

// parseFrameHeader decodes the header at the start of b, if there is a valid one with the given salt.
func parseFrameHeader(b []byte, salt uint64) (frameHeader, bool) {
	if len(b) < frameHeaderBytes || binary.LittleEndian.Uint32(b[36:]) != checksum(b[:36]) {
		return frameHeader{}, false
	}
	h := frameHeader{
		salt:     binary.LittleEndian.Uint64(b),
		start:    Position(binary.LittleEndian.Uint64(b[8:])),
		synced:   Position(binary.LittleEndian.Uint64(b[16:])),
		length:   binary.LittleEndian.Uint64(b[24:]),
		checksum: binary.LittleEndian.Uint32(b[32:]),
	}
	return h, h.salt == salt
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum returns the CRC-32C of b. It works in pieces, because assembly code cannot be preempted.
func checksum(b []byte) (sum uint32) {
	for piece := range slices.Chunk(b, 256<<10) {
		sum = crc32.Update(sum, castagnoli, piece)
	}
	return sum
}
