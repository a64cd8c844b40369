package lua

import (
	"fmt"
	"strings"
	"testing"
)

func TestTextOfAnObjectIdentifiesItWithoutItsAddress(t *testing.T) {
	s := NewState(1 << 20)
	table := s.NewTable(0, 0)
	text, other := TableValue(table).text(), TableValue(s.NewTable(0, 0)).text()
	if !strings.HasPrefix(text, "table: 0x") || text != TableValue(table).text() || text == other {
		t.Errorf("two tables are %s and %s", text, other)
	}
	if strings.Contains(text, fmt.Sprintf("%p", table)) {
		t.Errorf("%s is the address", text)
	}
}
