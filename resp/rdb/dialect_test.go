package rdb

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/internal/testkit"
)

// peer is a running Redis or Valkey.
type peer struct {
	t    *testing.T
	conn redis.Conn
	dir  string
}

func startPeer(t *testing.T, server testkit.Server, flags ...string) *peer {
	socket := server.Start(t, flags...)
	conn, err := redis.Dial("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return &peer{t, conn, filepath.Dir(socket)}
}

func (p *peer) do(line string, more ...any) any {
	p.t.Helper()
	words := strings.Fields(line)
	reply, err := p.conn.Do(words[0], redis.Args{}.AddFlat(words[1:]).Add(more...)...)
	if err != nil {
		p.t.Fatalf("%s: %v", line, err)
	}
	return reply
}

// saved has the server write its RDB file, and reads that.
func (p *peer) saved() (*Reader, map[string]*Value) {
	p.t.Helper()
	p.do("SAVE")
	file, err := os.ReadFile(filepath.Join(p.dir, "dump.rdb"))
	if err != nil {
		p.t.Fatal(err)
	}
	r := NewReader(bytes.NewReader(file))
	records, values, err := read(r)
	if err != nil {
		p.t.Fatal(err)
	}
	byKey := map[string]*Value{}
	for i, record := range records {
		byKey[string(record.Key)] = values[i]
	}
	return r, byKey
}

func TestReadRedis8Streams(t *testing.T) {
	p := startPeer(t, testkit.Redis8)
	for _, line := range []string{
		"XADD s 1-1 a b", "XADD s 2-1 a b", "XADD s 3-1 a b", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >",
		"XNACK s g FAIL IDS 1 3-1", "XNACK s g SILENT IDS 1 1-1",
		"XADD p 99999999999999-0 a b", "XCFGSET p IDMP-DURATION 900 IDMP-MAXSIZE 7",
		"XADD p IDMP alice first * a b", "XADD p IDMP alice first * a b", "XADD p IDMP alice second * a b",
	} {
		p.do(line)
	}
	_, values := p.saved()
	g := values["s"].Stream.Groups[0]
	owners := []int{g.Pending[0].Consumer, g.Pending[1].Consumer, g.Pending[2].Consumer}
	if !slices.Equal(g.Nacked, []ID{{3, 1}, {1, 1}}) || !slices.Equal(owners, []int{NoConsumer, 0, NoConsumer}) {
		t.Errorf("group: %+v", g)
	}
	want := &Idempotence{Duration: 900, MaxSize: 7, Added: 2, Duplicates: 1, Producers: []Producer{{
		[]byte("alice"), []Message{{[]byte("first"), ID{99999999999999, 1}}, {[]byte("second"), ID{99999999999999, 2}}},
	}}}
	if got := values["p"].Stream.Idempotence; !reflect.DeepEqual(got, want) {
		t.Errorf("producers: %+v", got)
	}
	for key, v := range values {
		p.do("RESTORE copy 0", encode(v), "REPLACE")
		if got, err := Decode(p.do("DUMP copy").([]byte), 1<<20); err != nil || !reflect.DeepEqual(got, v) {
			t.Errorf("%s came back as %+v, %v", key, got, err)
		}
	}
}

func TestUnsupportedTypesAreNamed(t *testing.T) {
	p := startPeer(t, testkit.Redis8)
	for _, line := range []string{
		"ARSET sparse 100000 x 5 1.5 a-string-that-is-not-short", "ARINSERT cursor a b", "VADD vectors VALUES 2 1 1 e",
		"SET plain v",
	} {
		p.do(line)
	}
	r, values := p.saved()
	if len(values) != 1 || values["plain"] == nil || len(r.SkippedKeys) != 3 {
		t.Fatalf("read %v, skipped %v", values, r.SkippedKeys)
	}
	for _, k := range r.SkippedKeys {
		var refused *TypeError
		_, err := Decode(p.do("DUMP", k.Key).([]byte), 1<<20)
		if want := p.do("TYPE", k.Key); k.Type != want || !errors.As(err, &refused) || refused.Type != want {
			t.Errorf("%v, and its payload: %v; want %s", k, err, want)
		}
	}
}

func TestKeyMetadataInPayload(t *testing.T) {
	v, err := Decode(withFooter("\xf3\x01kmet\x02\x05\x00\x00\x01v", 13), 100)
	if err != nil || string(v.Elements[0]) != "v" {
		t.Errorf("%v, %v", v, err)
	}
}

func TestExpiryAtZeroHasPassed(t *testing.T) {
	file := closed("REDIS0011\xfc\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01k\x01v")
	all, _, err := read(NewReader(bytes.NewReader(file)))
	if err != nil || all[0].Expires != 1 {
		t.Errorf("%v, %v", all, err)
	}
}

// Each server restores what its dialect writes, and its own file then reads as the same value.
func TestDialects(t *testing.T) {
	const soon, far = 1 << 45, 1 << 60
	hash := &Value{Kind: Hash, Elements: bytes.Fields([]byte("a 1 b 2 c 3")), Deadlines: []int64{soon, 0, far}}
	stream := &Value{Kind: StreamKind, Stream: &Stream{
		Entries: []Entry{{ID{1, 1}, hash.Elements}}, Last: ID{1, 1}, Added: 1, Idempotence: &defaultIdempotence,
		Groups: []Group{{Name: []byte("g"), Pending: []Pending{{ID{1, 1}, 0, 3, NoConsumer}}, Nacked: []ID{{1, 1}}}},
	}}
	for _, c := range []struct {
		server    testkit.Server
		dialect   Dialect
		deadlines []int64
		nacked    int
	}{
		{testkit.Redis7, Redis70, nil, 0},
		{testkit.Redis8, Redis88, []int64{0, soon, MaxFieldDeadline}, 1},
		{testkit.Valkey, Valkey9, []int64{0, soon, far}, 0},
	} {
		t.Run(fmt.Sprint(c.server), func(t *testing.T) {
			p := startPeer(t, c.server)
			p.do("RESTORE h 0", c.dialect.Encode(hash))
			p.do("RESTORE s 0", c.dialect.Encode(stream))
			_, values := p.saved()
			h, g := values["h"], values["s"].Stream.Groups[0]
			slices.Sort(h.Deadlines)
			if len(h.Elements) != 6 || !slices.Equal(h.Deadlines, c.deadlines) {
				t.Errorf("hash: %+v", h)
			}
			if len(g.Pending) != 1 || g.Pending[0].Deliveries != 3 || len(g.Nacked) != c.nacked {
				t.Errorf("group: %+v", g)
			}
		})
	}
}

// Servers differ in how they end a listpack element whose length fills all bits of its bytes.
func TestElementsAtTheBoundsOfListpackLengths(t *testing.T) {
	const header = 5
	for _, server := range testkit.All {
		p := startPeer(t, server)
		var sizes []int
		for _, bound := range []int{1 << 7, 1 << 14, 1 << 21} {
			for size := bound - header - 2; size <= bound; size++ {
				p.do("XADD s * f", strings.Repeat("x", size))
				sizes = append(sizes, size)
			}
		}
		_, values := p.saved()
		var got []int
		for _, e := range values["s"].Stream.Entries {
			got = append(got, len(e.Values[1]))
		}
		if !slices.Equal(got, sizes) {
			t.Errorf("%v: the values have %v bytes, want %v", server, got, sizes)
		}
	}
}

// Only a server that writes such a length without its leading zero cannot read what Kindred writes.
func TestServersReadElementsAtTheBounds(t *testing.T) {
	for _, server := range testkit.All {
		t.Run(server.String(), func(t *testing.T) {
			p := startPeer(t, server, "--rdbcompression", "no")
			for _, size := range []int{16_378, 2_097_146} {
				value := strings.Repeat("x", size)
				p.do("XADD s * a", value, value, "b")
			}
			own := p.do("DUMP s").([]byte)
			if bytes.Contains(own, []byte("x\x7f\xff")) {
				t.Skip("this release writes and reads only the length without a leading zero, as Redis 8.8.0 does")
			}
			v, err := Decode(own, 1<<30)
			if err != nil {
				t.Fatal(err)
			}
			p.do("RESTORE copy 0", Redis70.Encode(v))
			if !reflect.DeepEqual(p.do("XRANGE copy - +"), p.do("XRANGE s - +")) ||
				!reflect.DeepEqual(p.do("XREVRANGE copy + -"), p.do("XREVRANGE s + -")) {
				t.Error("the entries have changed")
			}
		})
	}
}
