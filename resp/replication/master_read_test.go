package replication

import (
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/kindredkv/kindred/cluster"
)

// noPieces is a remainder that breaks off.
type noPieces struct{}

func (noPieces) Next() ([]byte, error) { return nil, io.EOF }
func (noPieces) Close()                {}

func TestRepliesWithValues(t *testing.T) {
	const head = "*5\r\n$1\r\n7\r\n$1\r\n8\r\n$1\r\n1\r\n$2\r\n99\r\n"
	for _, c := range []struct {
		reply     string
		remainder cluster.Remainder
		want      string // the payload's size and first piece; empty for an error
	}{
		{head + "$4\r\nabcd\r\n", nil, "4 abcd"},
		{head + "$0\r\n\r\n", nil, "0 "},
		{head + "$400\r\nab", noPieces{}, "400 ab"},
		{head + "$400\r\nab", nil, ""},
		{head + "$400\r\n", noPieces{}, ""},
		{head + "$-1\r\n", nil, ""},
		{head, nil, ""},
		{"*5\r\n$1\r\nx\r\n", nil, ""},
		{"-ERR unknown command\r\n", nil, ""},
		{"", nil, ""},
	} {
		v, got := value{}, ""
		if err := v.parse([]byte(c.reply), c.remainder); err == nil && v.Large && v.deadline == 99 {
			got = fmt.Sprintf("%d %s", v.payload.Size, v.payload.First)
		} else if err == nil {
			got = fmt.Sprintf("%+v", v)
		}
		if got != c.want {
			t.Errorf("%q: %q, want %q", c.reply, got, c.want)
		}
	}
}

func TestBatchesFollowTheSizeOfValues(t *testing.T) {
	var r reader
	for _, c := range []struct {
		valueBytes int
		want       []int
	}{
		{100, []int{8, 16, 32, 64, 128, 256, 512, 512}},
		{1 << 20, []int{512, 8, 8}},
		{100 << 20, []int{8, 1, 1}},
		{0, []int{1, 2, 4}},
	} {
		var got []int
		for range c.want {
			n := r.limit()
			r.adapt(n, n*c.valueBytes)
			got = append(got, n)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("values of %d bytes: batches of %v, want %v", c.valueBytes, got, c.want)
		}
	}
}
