package main

import (
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestPrintTables(t *testing.T) {
	columns := []column{
		{table: "rate", name: "SET", aim: 1.3}, {table: "rate", name: "GET", aim: 1},
		{table: "MB", name: "keys", smaller: true, aim: 1.25},
		{table: "MB", name: "peak", smaller: true, absolute: true, aim: 110},
	}
	scores := []score{
		{contestant{name: "ours"}, [][]float64{{30, 10, 90}, {8}, {120}, {111}}},
		{contestant{name: "a", peer: true}, [][]float64{{20, 20, 20}, {5}, {100}, {70}}},
		{contestant{name: "b", peer: true}, [][]float64{{10, 99, 10}, {10}, {200}, {80}}},
	}
	const want = `
| rate | SET | GET |
|---|--:|--:|
| ours | 30 | 8 |
| a | 20 | 5 |
| b | 10 | 10 |
| ours : best peer | **1.50** (≥ 1.3) | 0.80 (≥ 1) |

| MB | keys | peak |
|---|--:|--:|
| ours | 120 | 111 (≤ 110) |
| a | 100 | 70 |
| b | 200 | 80 |
| ours : best peer | **1.20** (≤ 1.25) |  |
`
	var got strings.Builder
	printTables(&got, columns, scores)
	if got.String() != want {
		t.Errorf("got%s\nwant%s", &got, want)
	}
}

func TestRowUsesFastestPeer(t *testing.T) {
	r := row{peers: []side{{system: &system{name: "slow"}}, {system: &system{name: "fast"}}}}
	got := r.resultOf([][]figures{{{rate: 10}}, {{rate: 5}}, {{rate: 20}}})
	if got.against.name != "fast" || got.peer.rate != 20 || got.ratio != 0.5 {
		t.Errorf("%s at %g, ratio %g", got.against.name, got.peer.rate, got.ratio)
	}
}

func TestWithSection(t *testing.T) {
	for page, want := range map[string]string{
		"top\n":                          "top\n\n## A\nnew\n",
		"top\n\n## A\nold\n":             "top\n\n## A\nnew\n",
		"top\n\n## A\nold\n\n## B\nb\n":  "top\n\n## A\nnew\n\n## B\nb\n",
		"top\n\n## AB\n\n## Stalls\ns\n": "top\n\n## AB\n\n## A\nnew\n\n## Stalls\ns\n",
	} {
		if got := withSection(page, "## A\nnew\n"); got != want {
			t.Errorf("%q: %q, want %q", page, got, want)
		}
	}
}

func TestFindPrograms(t *testing.T) {
	dir := t.TempDir()
	valkey := filepath.Join(dir, "valkey-server")
	if err := os.WriteFile(valkey, []byte("#!/bin/sh\necho Valkey server v=9.1.2 bits=64\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	for _, name := range []string{"REDIS7", "REDIS8", "VALKEY", "KVROCKS", "ETCD"} {
		t.Setenv("KINDRED_"+name, "")
	}
	if _, err := findPrograms(); err == nil {
		t.Error("no error without any peer")
	}
	t.Setenv("KINDRED_VALKEY", valkey)
	got, err := findPrograms()
	if err != nil || !slices.Equal(got.servers, []program{{"Valkey 9.1.2", valkey}}) ||
		len(got.missing) != 4 || !strings.Contains(missingText(got.missing), "KINDRED_REDIS8") {
		t.Errorf("%+v, %v", got, err)
	}
	t.Setenv("KINDRED_REDIS8", filepath.Join(dir, "absent"))
	if _, err := findPrograms(); err == nil {
		t.Error("no error for a variable that names no program")
	}
}

func TestSectionsNameTheirMissingPeers(t *testing.T) {
	const redis8, valkey = "Redis 8.8 (set `KINDRED_REDIS8`)", "Valkey 9.1 (set `KINDRED_VALKEY`)"
	const kvrocks, etcd = "Kvrocks (set `KINDRED_KVROCKS`)", "etcd (set `KINDRED_ETCD`)"
	for name, test := range map[string]struct {
		missing []peer
		want    map[string]string // by section; the others name none
	}{
		"none":      {},
		"Redis 7.0": {[]peer{redis7Peer}, map[string]string{"one": "Redis 7.0 (set `KINDRED_REDIS7`)"}},
		"all but Redis 7.0": {[]peer{redis8Peer, valkeyPeer, kvrocksPeer, etcdPeer}, map[string]string{
			"one": redis8 + ", " + valkey, "three": redis8, "small": redis8, "medium": redis8,
			"memory": valkey, "cache": valkey, "disk": kvrocks, "hash": kvrocks, "locks": etcd,
		}},
	} {
		f := &fleet{part: 1, servers: []program{{name: "Redis"}}, missing: test.missing}
		for section, contestOf := range contests {
			_, got, _ := strings.Cut(f.heading(contestOf(f), 1), "Missing peers: ")
			if got = strings.TrimSuffix(got, ".\n"); got != test.want[section] {
				t.Errorf("with %s missing, %s names %q, want %q", name, section, got, test.want[section])
			}
		}
	}
}

func TestOverallRate(t *testing.T) {
	// 600 requests take 1, 1 and 4 seconds.
	if got := overall([]float64{600, 600, 150}); math.Abs(got-300) > 1e-9 {
		t.Errorf("the rate is %v, want 300", got)
	}
}

// A full run rewrites the manual's page, so notes at its end would be lost. They belong in docs/performance.md.
func TestPageEndsLikeReport(t *testing.T) {
	out := t.TempDir()
	if err := report(settings{out: out}, programs{}, page{}); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{out, "../docs"} {
		text, err := os.ReadFile(filepath.Join(dir, "figures.md"))
		if err != nil {
			t.Fatal(err)
		}
		for _, link := range []string{"](benchmarking.md#the-brief-form)", "](performance.md)"} {
			if !strings.Contains(string(text), link) {
				t.Errorf("the page in %s lacks the link %s", dir, link)
			}
		}
		_, last, found := strings.Cut(string(text), "\n## Components\n\n")
		if !found {
			t.Fatalf("the page in %s has no table of components", dir)
		}
		for line := range strings.Lines(last) {
			if !strings.HasPrefix(line, "|") {
				t.Fatalf("the page in %s has %q after its last table", dir, line)
			}
		}
	}
}
