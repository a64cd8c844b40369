package rdb

import "encoding/binary"

// opFunctions marks a library of functions; versionFunctions is the first version of the format that has them.
const (
	opFunctions      = 245
	versionFunctions = 10
)

// EncodeLibraries returns the FUNCTION DUMP payload for the source code of function libraries.
func EncodeLibraries(codes []string) []byte {
	var b []byte
	for _, code := range codes {
		b = appendString(append(b, opFunctions), []byte(code))
	}
	b = binary.LittleEndian.AppendUint16(b, versionFunctions)
	return binary.LittleEndian.AppendUint64(b, checksum(b))
}

// DecodeLibraries decodes such a payload, decompressing at most budget bytes. It fails with ErrChecksum or ErrFormat.
func DecodeLibraries(payload []byte, budget int64) (codes []string, err error) {
	body, err := stripFooter(payload)
	if err != nil {
		return nil, err
	}
	d := decoder{b: body, budget: budget}
	for len(d.b) > 0 {
		if d.byte() != opFunctions {
			return nil, ErrFormat
		}
		codes = append(codes, string(d.string()))
	}
	if d.failed {
		return nil, ErrFormat
	}
	return codes, nil
}
