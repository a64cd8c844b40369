package transaction

import (
	"bytes"
	"testing"
)

// With any other ID the replay of a slow script conflicts, and the script has to run again under its locks.
func TestAnXAddIsRecordedWithItsID(t *testing.T) {
	const added = "$3\r\n7-0\r\n"
	for _, c := range []struct{ line, reply, want string }{
		{"xadd k * f *", added, "xadd k 7-0 f *"},
		{"xadd k ACKED maxlen ~ 5 limit 9 * f v", added, "xadd k ACKED maxlen ~ 5 limit 9 7-0 f v"},
		{"xadd k keepref minid 5 * f v", added, "xadd k keepref minid 5 7-0 f v"},
		{"xadd k 7 * v", added, "xadd k 7 * v"},
		{"xadd k idmpauto p * f v", added, "xadd k idmpauto p * f v"},
		{"xadd k nomkstream * f v", "$-1\r\n", "xadd k nomkstream * f v"},
		{"xadd k nomkstream * f v", "_\r\n", "xadd k nomkstream * f v"},
		{"xadd k * f v", "-WRONGTYPE\r\n", "xadd k * f v"},
	} {
		args := bytes.Fields([]byte(c.line))
		pinID(args, []byte(c.reply))
		if got := string(bytes.Join(args, []byte(" "))); got != c.want {
			t.Errorf("%s, %q: %s", c.line, c.reply, got)
		}
	}
}
