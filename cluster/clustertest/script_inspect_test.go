package clustertest

import (
	"bufio"
	"bytes"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

// preferred returns the preference list of a key as node indexes.
func (c *clients) preferred(key string) []int {
	var out []int
	for _, n := range c.Nodes {
		if !n.running {
			continue
		}
		for _, id := range n.Ring().Preference(object.SlotOf(key)) {
			for i, m := range c.Nodes {
				if m.ID == id {
					out = append(out, i)
				}
			}
		}
		break
	}
	return out
}

// raw returns the object that a node's own store holds for a key.
func (c *clients) raw(node int, key string) *object.Object {
	o, err := c.Nodes[node].Store.Get(object.Key{Name: key})
	if err != nil {
		c.t.Fatal(err)
	}
	if o == nil {
		o = &object.Object{}
	}
	return o
}

// tombstones returns the total number of tombstones in the stores of the running nodes.
func (c *clients) tombstones() (n int64) {
	for _, node := range c.Nodes {
		if node.running {
			n += node.RepairStatus().Tombstones
		}
	}
	return n
}

// kept returns the newest value of a node's hint for a string, or "-" if it has none.
func (c *clients) kept(node int, key string) string {
	o, err := c.Nodes[node].Store.Hint(object.Key{Name: key})
	if err != nil {
		c.t.Fatal(err)
	}
	if o == nil || o.Cell(valueCell) == nil {
		return "-"
	}
	return string(o.Cell(valueCell).Newest().Payload)
}

// delivered reports whether no running node keeps hints.
func (c *clients) delivered() bool {
	for _, n := range c.Nodes {
		if n.running && n.HintStatus().Keys > 0 {
			return false
		}
	}
	return true
}

// alike reports whether all running nodes have equal trees of every slot that they replicate.
func (c *clients) alike() bool {
	for slot := range object.Slot(object.Slots) {
		var first *Node
		for _, n := range c.Nodes {
			if !n.running || !slices.Contains(n.Ring().Primaries(slot), n.ID) {
				continue
			}
			if first == nil {
				first = n
			}
			if n.Store.Tree(slot) != first.Store.Tree(slot) {
				return false
			}
		}
	}
	return true
}

func (c *clients) equal(key string) bool {
	list := c.preferred(key)
	for _, node := range list[:c.config.Replicas] {
		if !c.raw(node, key).Context.Equal(c.raw(list[0], key).Context) {
			return false
		}
	}
	return true
}

// redisText renders RESP2 replies as redis-cli does without numbering: a line for each element, nested ones indented.
func redisText(t testing.TB, reply []byte) []string {
	r := bufio.NewReader(bytes.NewReader(reply))
	lines := element(t, r, "")
	for {
		if _, err := r.Peek(1); err != nil {
			return lines
		}
		lines = append(lines, element(t, r, "")...)
	}
}

func element(t testing.TB, r *bufio.Reader, indent string) []string {
	line, err := r.ReadString('\n')
	if err != nil || len(line) < 3 {
		t.Fatalf("reply ends early: %q, %v", line, err)
	}
	kind, text := line[0], strings.TrimSuffix(line[1:], "\r\n")
	n, _ := strconv.Atoi(text)
	switch kind {
	case '+':
		return []string{indent + text}
	case '-':
		return []string{indent + "(error) " + text}
	case ':':
		return []string{indent + "(integer) " + text}
	case '$':
		if n < 0 {
			return []string{indent + "(nil)"}
		}
		b := make([]byte, n+2)
		if _, err := io.ReadFull(r, b); err != nil {
			t.Fatal(err)
		}
		return []string{indent + string(b[:n])}
	case '*':
		if n < 0 {
			return []string{indent + "(nil)"}
		}
		lines := []string{}
		for range n {
			sub := indent
			if peek, _ := r.Peek(1); len(peek) > 0 && peek[0] == '*' {
				sub += "  "
			}
			lines = append(lines, element(t, r, sub)...)
		}
		return lines
	default:
		t.Fatalf("unknown reply %q", line)
		return nil
	}
}
