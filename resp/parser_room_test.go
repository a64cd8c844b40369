package resp

import (
	"fmt"
	"strings"
	"testing"
)

// A buffer that grows to Room whenever it is full copies a command of many arguments only a few times.
func TestRoomGrowsGeometrically(t *testing.T) {
	const args, size = 2000, 4000
	arg := fmt.Sprintf("$%d\r\n%s\r\n", size, strings.Repeat("x", size))
	command := []byte(fmt.Sprintf("*%d\r\n%s", args, strings.Repeat(arg, args)))
	var p Parser
	copied := 0
	for have := size; have < len(command); have = max(p.Room(), have+size) {
		p.Next(command[:have], Bounds{MaxBulk: size}, nil)
		copied += have
	}
	if copied > 5*len(command) {
		t.Errorf("%d bytes are copied for a command of %d", copied, len(command))
	}
}
