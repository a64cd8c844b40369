package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/server/archive"
)

// flipByte changes a byte of a file, which only reading it can reveal.
func flipByte(t *testing.T, name string) {
	t.Helper()
	data, err := os.ReadFile(name)
	if err == nil {
		data[len(data)/2] ^= 1
		err = os.WriteFile(name, data, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// packFiles returns the packs of the only backup in a folder, in the order in which they were written.
func packFiles(t *testing.T, folder string) (names []string) {
	t.Helper()
	from := archive.Archive{Storage: archive.Folder(folder)}
	backups, err := from.Backups(t.Context())
	if err != nil || len(backups) != 1 {
		t.Fatal(backups, err)
	}
	x, err := from.Index(t.Context(), backups[0])
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range x.Packs {
		names = append(names, filepath.Join(folder, "packs", p.Hash.String()))
	}
	return names
}

func TestRestoreLeavesAKeyWithADamagedPartAlone(t *testing.T) {
	t.Parallel()
	element := strings.Repeat("x", 100_000)
	for _, grow := range []string{"RPUSH", "APPEND"} {
		n, folder := serve(t, ""), t.TempDir()
		c := n.client()
		for range 120 {
			c.do(grow, "large", element)
		}
		n.cli(0, "backup", folder)
		flipByte(t, packFiles(t, folder)[1])
		for _, flags := range [][]string{{"--replace"}, {"--replace", "--partial"}} {
			c.want("OK", "SET", "large", "live")
			wantText(t, n.cli(1, append([]string{"restore", folder}, flags...)...).err, "damaged")
			c.want("live", "GETRANGE", "large", "0", "9")
		}
	}
}

func TestPartialRestoreAppliesTheJournalDespiteALostPack(t *testing.T) {
	t.Parallel()
	from, to, folder := serve(t, ""), serve(t, ""), t.TempDir()
	c := from.client()
	for i := range 100 { // large enough for changes to be deltas
		c.do("RPUSH", "list", strings.Repeat("x", 100))
		c.do("HSET", "hash", strconv.Itoa(i), strings.Repeat("x", 100))
	}
	archiver := startArchiver(from, folder)
	await(t, "a backup", func() bool { return archiver.logged(": copied ") })
	c.all("RPUSH list last\nHSET hash last v\nSET new v")
	awaitRestorable(t, c, folder)
	archiver.kill()
	removeFiles(t, filepath.Join(folder, "packs", "*"))
	wantText(t, to.cli(1, "restore", folder).err, "--partial")
	wantText(t, to.cli(1, "restore", folder, "--partial").err, "not restored", "packs/")
	to.client().want("v", "GET", "new")
	to.client().want("0", "EXISTS", "list", "hash")
}

func TestPartialRestoreStopsBeforeADamagedSegment(t *testing.T) {
	t.Parallel()
	from, folder := serve(t, ""), t.TempDir()
	c, archiver := from.client(), startArchiver(from, folder)
	await(t, "a backup", func() bool { return archiver.logged(": copied ") })
	for _, value := range []string{"before", "damaged", "after"} {
		c.want("OK", "MSET", "k", value, value, "v")
		awaitRestorable(t, c, folder)
	}
	archiver.kill()
	segment := segmentWith(t, folder, "damaged")
	for _, harm := range []func(*testing.T, string){flipByte, removeFiles} {
		harm(t, segment)
		to := serve(t, "")
		restored := to.client()
		wantText(t, to.cli(1, "restore", folder).err, "journal/", "--partial")
		restored.want("0", "DBSIZE")

		var progress string
		server := passing(t, to, "WRITE", func() { progress = restored.do("BACKUP", "PROGRESS") })
		first := run(t, nil, "restore", folder, "--partial", "-s", server)
		restored.want("[before v]", "MGET", "k", "before")
		restored.want("0", "EXISTS", "damaged", "after")
		restored.want("", "BACKUP", "PROGRESS")
		restored.want("OK", "BACKUP", "PROGRESS", progress)
		for _, r := range []ran{first, to.cli(1, "restore", folder, "--partial")} { // the second is resumed
			wantText(t, r.out, "The keys are as of")
			wantText(t, r.err, "later writes were not restored", "journal/")
		}
	}
}

// segmentWith returns the file of the first journal segment that has a text.
func segmentWith(t *testing.T, folder, text string) string {
	t.Helper()
	from := archive.Archive{Storage: archive.Folder(folder)}
	segments, _ := from.Journal(t.Context())
	names, _ := filepath.Glob(filepath.Join(folder, "journal", "*-*-*")) // sorted like the segments
	for i, s := range segments {
		records, _ := from.Records(t.Context(), s)
		if bytes.Contains(journal.Append(nil, records...), []byte(text)) {
			return names[i]
		}
	}
	t.Fatalf("no segment has %q", text)
	return ""
}
