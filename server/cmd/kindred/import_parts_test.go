package main

import (
	"bytes"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/resp/rdb"
)

// longList is the number of elements in the file of listFile, which an import writes in several parts.
const longList = 20_000

func listElement(i int) string { return fmt.Sprintf("%01000d", i) }

// listFile returns the name of an RDB file with the key "list".
func listFile(t *testing.T) string {
	list := &rdb.Value{Kind: rdb.List}
	for i := range longList {
		list.Elements = append(list.Elements, []byte(listElement(i)))
	}
	return fileWith(t, "list", list)
}

func fileWith(t *testing.T, key string, v *rdb.Value) string {
	var b bytes.Buffer
	file := rdb.NewFile(&b, time.Now())
	if err := file.Add(0, key, 0, v.Contents()); err != nil {
		t.Fatal(err)
	}
	if err := file.End(); err != nil {
		t.Fatal(err)
	}
	return writeFile(t, b.String())
}

func wantLongList(c *client) {
	c.want(fmt.Sprint(longList), "LLEN", "list")
	for i := 0; i < longList; i += 199 {
		c.want(listElement(i), "LINDEX", "list", fmt.Sprint(i))
	}
	c.want("-1", "TTL", "list")
}

// replacingReply proxies to a node, and replaces its reply to the first command of a name, which has taken effect. An
// empty reply closes the connection instead.
func replacingReply(t *testing.T, to *node, name, reply string) string {
	var first atomic.Bool
	return proxy(t, to, func(in, out net.Conn) {
		var replaces atomic.Bool
		go forward(out, in, func(request []byte) []byte {
			if bytes.Contains(request, []byte(name)) && first.CompareAndSwap(false, true) {
				replaces.Store(true)
			}
			return request
		})
		forward(in, out, func(replies []byte) []byte {
			if replaces.CompareAndSwap(true, false) {
				_, rest, _ := bytes.Cut(replies, []byte("\r\n"))
				if reply == "" {
					_ = in.Close()
				}
				return append([]byte(reply), rest...)
			}
			return replies
		})
	})
}

// A part of a large value may have taken effect although its reply is NOQUORUM.
func TestImportRetriesPartInDoubt(t *testing.T) {
	t.Parallel()
	n, file := serve(t, t.TempDir()), listFile(t)
	for _, command := range []string{"RPUSH", "RESTORE"} {
		n.client().want("OK", "FLUSHALL")
		server := replacingReply(t, n, command, "-NOQUORUM too few replicas confirmed in time\r\n")
		wantText(t, kindred(t, "import", "--keep", file, "-s", server), "NOQUORUM", "1 keys imported")
		wantLongList(n.client())
	}
}

func TestImportKeepsOnlyCompleteKeys(t *testing.T) {
	t.Parallel()
	n, file := serve(t, t.TempDir()), listFile(t)
	out, err := exec.Command(binary, "import", file, "-s", replacingReply(t, n, "RESTORE", "")).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "the import may be repeated") {
		t.Fatalf("an import that loses its connection: %v\n%s", err, out)
	}
	n.cli(0, "import", "--keep", file)
	c := n.client()
	wantLongList(c)

	c.want("OK", "LTRIM", "list", "0", "0")
	if got := cliJSON[importJSON](n, 0, "import", "--keep", file); got.Kept != 1 {
		t.Errorf("the key is complete: %+v", got)
	}
	c.want("1", "LLEN", "list")
}

// A string of the maximum length does not fit in RESTORE, and this one is also too long for one serial write.
func TestImportOfLongestString(t *testing.T) {
	t.Parallel()
	text := make([]byte, 33<<20)
	for i := 1; i < len(text)-1<<20; i += 300_001 {
		text[i] = byte(1 + i%255)
	}
	file := fileWith(t, "bits", &rdb.Value{Kind: rdb.String, Elements: [][]byte{text}})
	n := threeZones(t)[0]
	c := n.client()
	c.want("OK", "CONFIG", "SET", "serial-keys", "bits", "proto-max-bulk-len", fmt.Sprint(len(text)))
	n.cli(0, "import", file)
	c.want(fmt.Sprintf("%016x", xxh3.Hash(text)), "DIGEST", "bits")
	c.want("-1", "TTL", "bits")
}

// A stream in parts must count its entries once, also if a part is repeated, and its groups must go on as in Redis.
func TestImportOfLongStream(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	from := redisServer(t, dir)
	redis := from.client()
	redis.do("EVAL", "for i = 1, 6000 do redis.call('xadd', 'x', i, 'f', string.rep(i, 300)) end", "0")
	redis.all("XDEL x 5000\nXGROUP CREATE x g 4990\nXREADGROUP GROUP g c COUNT 5 STREAMS x >\nEXPIRE x 9999\nSAVE")

	n := threeZones(t)[0]
	server := replacingReply(t, n, "XLOAD", "-NOQUORUM too few replicas confirmed in time\r\n")
	wantText(t, kindred(t, "import", filepath.Join(dir, "dump.rdb"), "-s", server), "NOQUORUM", "1 keys imported")
	if n.dataset() != from.dataset() {
		t.Error("the stream differs from that of Redis")
	}
	c := n.client()
	wantText(t, c.do("XINFO", "STREAM", "x"), "length 5999", "max-deleted-entry-id 5000-0 entries-added 6000")
	next := strings.Fields("XREADGROUP GROUP g c STREAMS x >")
	if c.do(next...) != redis.do(next...) {
		t.Error("the group reads other entries than in Redis")
	}
}
