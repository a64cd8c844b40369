package legacy

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/engine/disk"
)

// recentFiles were written in turns, with a copy of each commit that Pebble might still have had in its log buffer.
var recentFiles = [2]string{"recent-1", "recent-2"}

const (
	maxRecentBytes    = 128 << 20
	recentHeaderBytes = 7 * 8
)

// recentHeader precedes each commit, in little-endian order. Checksums are XXH3.
type recentHeader struct{ Store, Run, Number, PreviousSum, Sum, Length, HeaderSum uint64 }

type recentCommit struct {
	recentHeader
	batch []byte
}

// recentCommits are consecutive commits from the recent files, and the point from which Pebble's logs lack them.
type recentCommits struct {
	commits []recentCommit
	after   map[uint64]int // by the checksum of a commit, the index of its successor
	next    int            // the first commit that the logs lack; negative if they do not reach commits
}

func readRecent(fs disk.FS, dir string, store, run uint64) (*recentCommits, error) {
	var parts [2][]recentCommit
	for i, name := range recentFiles {
		file, err := fs.Open(fs.PathJoin(dir, name))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		content, err := io.ReadAll(io.LimitReader(file, maxRecentBytes))
		if err = errors.Join(err, file.Close()); err != nil {
			return nil, err
		}
		parts[i] = parseRecent(content, store, run)
	}
	return joinRecent(parts[0], parts[1]), nil
}

// parseRecent returns the commits of a file up to the first that is torn or stale.
func parseRecent(b []byte, store, run uint64) (commits []recentCommit) {
	for {
		var h recentHeader
		if _, err := binary.Decode(b, binary.LittleEndian, &h); err != nil {
			return commits
		}
		rest := b[recentHeaderBytes:]
		valid := h.Store == store && h.Run == run && h.HeaderSum == xxh3.Hash(b[:recentHeaderBytes-8]) &&
			h.Length <= uint64(len(rest)) && h.Sum == xxh3.Hash(rest[:h.Length])
		if !valid || len(commits) > 0 && h.Number != commits[len(commits)-1].Number+1 {
			return commits
		}
		commits, b = append(commits, recentCommit{h, rest[:h.Length:h.Length]}), rest[h.Length:]
	}
}

// joinRecent orders the commits of both files. Those before a gap are in the logs.
func joinRecent(first, second []recentCommit) *recentCommits {
	if len(first) > 0 && len(second) > 0 {
		if first[0].Number > second[0].Number {
			first, second = second, first
		}
		if first[len(first)-1].Number+1 != second[0].Number {
			first = nil
		}
	}
	r := &recentCommits{commits: append(first, second...), after: map[uint64]int{}}
	for i, c := range slices.Backward(r.commits) { // the first of equal commits wins: replaying more is harmless
		r.after[c.Sum] = i + 1
	}
	if len(r.commits) > 0 && r.commits[0].Number > 0 {
		r.after[r.commits[0].PreviousSum], r.next = 0, -1
	}
	return r
}

// skipByNumber notes that the logs have a commit, and so all before it.
func (r *recentCommits) skipByNumber(number uint64) {
	r.next = -1
	if len(r.commits) > 0 && number+1 >= r.commits[0].Number {
		r.next = int(min(number+1-r.commits[0].Number, uint64(len(r.commits))))
	}
}

// skipByChecksum is skipByNumber for format 4, in which some commits have no number in the log. A commit was copied
// either before or after Pebble gave it a sequence number.
func (r *recentCommits) skipByChecksum(batch []byte) {
	next, ok := r.after[xxh3.Hash(batch)]
	if !ok && len(batch) >= batchrepr.HeaderLen {
		batch = bytes.Clone(batch)
		batchrepr.SetSeqNum(batch, 0)
		next, ok = r.after[xxh3.Hash(batch)]
	}
	if ok {
		r.next = next
	}
}

func (r *recentCommits) missing() []recentCommit {
	if r.next < 0 {
		return nil
	}
	return r.commits[r.next:]
}

func removeRecent(fs disk.FS, dir string) error {
	for _, name := range recentFiles {
		if err := fs.Remove(fs.PathJoin(dir, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}
