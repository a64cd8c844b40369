package keyspace

import (
	"bytes"
	"testing"
)

func FuzzParseFlushMarker(f *testing.F) {
	for _, m := range []FlushMarker{{1, -1, false}, {1 << 63, 0, true}, {7, 255, true}} {
		if got, ok := ParseFlushMarker(m.Encode()); !ok || got != m {
			f.Errorf("%+v is parsed as %+v, %v", m, got, ok)
		}
		f.Add(m.Encode())
	}
	f.Add([]byte(flushMarkerPrefix))
	f.Fuzz(func(t *testing.T, command []byte) {
		if m, ok := ParseFlushMarker(command); ok && (m.DB < -1 || m.DB > 255 || !bytes.Equal(m.Encode(), command)) {
			t.Errorf("%q is parsed as %+v", command, m)
		}
	})
}
