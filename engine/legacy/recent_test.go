package legacy

import (
	"slices"
	"testing"

	"github.com/zeebo/xxh3"
)

func TestMissingRecentCommits(t *testing.T) {
	batch := func(sequence, number byte) []byte { return []byte{0: sequence, 12: number} }
	file := func(numbers []byte) (commits []recentCommit) {
		for _, n := range numbers {
			h := recentHeader{Number: uint64(n), PreviousSum: xxh3.Hash(batch(0, n-1)), Sum: xxh3.Hash(batch(0, n))}
			commits = append(commits, recentCommit{recentHeader: h})
		}
		return commits
	}
	for name, c := range map[string]struct{ first, second, logged, missing []byte }{
		"the start of a run":        {[]byte{0, 1}, nil, nil, []byte{0, 1}},
		"the second file is older":  {[]byte{7}, []byte{5, 6}, []byte{4, 5}, []byte{6, 7}},
		"a gap between the files":   {[]byte{2}, []byte{5, 6}, []byte{4}, []byte{5, 6}},
		"a gap after the log":       {[]byte{5, 6}, nil, []byte{3}, nil},
		"the log has later commits": {[]byte{5}, nil, []byte{5, 6}, nil},
	} {
		byNumber, byChecksum := joinRecent(file(c.first), file(c.second)), joinRecent(file(c.first), file(c.second))
		for _, n := range c.logged {
			byNumber.skipByNumber(uint64(n))
			byChecksum.skipByChecksum(batch(9, n))
		}
		for _, got := range [][]recentCommit{byNumber.missing(), byChecksum.missing()} {
			if !slices.EqualFunc(got, c.missing, func(c recentCommit, n byte) bool { return c.Number == uint64(n) }) {
				t.Errorf("%s: missing %v, want %v", name, got, c.missing)
			}
		}
	}
}
