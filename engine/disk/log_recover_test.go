package disk

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// crashState is a disk, and what recovery from it must yield.
type crashState struct {
	fs              *vfs.MemFS
	from            Position
	flushed, synced Position
}

// crashModel runs a log, and crashes it at a random file operation, including those of recovery and Close.
type crashModel struct {
	rng      *rand.Rand
	appended []byte
	ends     []Position // of the entries

	mu         sync.Mutex // guards the fields below
	crashRNG   *rand.Rand
	now, crash crashState
	operations int
}

// sample keeps a crash at one of the operations so far, chosen uniformly. Keeping all unsynced data models kill -9.
func (m *crashModel) sample(errorfs.Op) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.operations++; m.crashRNG.IntN(m.operations) == 0 {
		percent := []int{0, 50, 90, 100}[m.crashRNG.IntN(4)]
		m.crash = m.now
		m.crash.fs = m.now.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: m.crashRNG})
		if percent == 100 {
			m.crash.synced = max(m.now.synced, m.now.flushed)
		}
		m.crash.flushed = 0
	}
	return nil
}

func (m *crashModel) set(field *Position, p Position) {
	m.mu.Lock()
	defer m.mu.Unlock()
	*field = p
}

func (m *crashModel) run(t *testing.T) {
	m.now, m.operations = m.crash, 0
	from, synced := m.now.from, m.now.synced
	d, l, got := openLog(t, testOptions(t, inject(m.now.fs, m.sample)), from)
	defer closeDisk(t, d)
	last, whole := slices.BinarySearch(m.ends, l.End())
	if !whole || l.End() < synced || !bytes.Equal(got, m.appended[from:l.End()]) {
		t.Fatalf("recovered %d to %d; synced %d; ends with an entry: %v", from, l.End(), synced, whole)
	}
	m.appended, m.ends = m.appended[:l.End()], m.ends[:last+1]
	l.segmentBytes = 8 << 10 << m.rng.IntN(5)
	for range m.rng.IntN(200) {
		m.set(&m.now.synced, l.Synced())
		m.step(t, l)
	}
}

func (m *crashModel) step(t *testing.T, l *Log) {
	switch n := m.rng.IntN(100); {
	case n < 55:
		size := 1000 << m.rng.IntN(3) // few sizes, so that stale frames often start where new ones end
		if n == 0 {
			size *= 100
		}
		entry := bytes.Repeat([]byte{byte(m.rng.Uint32())}, size)
		l.Append(entry)
		m.appended, m.ends = append(m.appended, entry...), append(m.ends, l.End())
	case n < 85:
		check(t, l.Flush())
		m.set(&m.now.flushed, l.End())
	case n < 89:
		check(t, l.Sync())
		m.set(&m.now.from, max(m.now.from, m.ends[max(0, len(m.ends)-1-m.rng.IntN(3))]))
		l.Truncate(m.now.from)
	case n < 91: // enough syncs for zeroAhead
		for i := range byte(2 * zeroAfterSyncs) {
			l.Append([]byte{i})
			m.appended, m.ends = append(m.appended, i), append(m.ends, l.End())
			check(t, l.Sync())
			m.set(&m.now.synced, l.Synced())
		}
	default:
		time.Sleep(300 * time.Millisecond) // fake time
	}
}

func TestRepeatedCrashesLeavePrefix(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := &crashModel{
					rng: rand.New(rand.NewPCG(seed, 1)), crashRNG: rand.New(rand.NewPCG(seed, 2)),
					ends: []Position{0}, crash: crashState{fs: vfs.NewCrashableMem()},
				}
				for range 10 {
					m.run(t)
				}
			})
		})
	}
}

// Whichever byte of a closed log is damaged, and whichever segment is lost, no entry is lost silently.
func TestDamageIsDetected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		intact := vfs.NewCrashableMem()
		d, l, _ := openLog(t, testOptions(t, intact), 0)
		l.segmentBytes = 100
		const entries = "abcde"
		for _, entry := range []byte(entries) {
			l.Append([]byte{entry})
			check(t, l.Flush())
			synctest.Wait()
		}
		closeDisk(t, d)
		for name, content := range files(t, intact, segmentExt) {
			for at := -1; at < len(content); at++ {
				fs := intact.CrashClone(vfs.CrashCloneCfg{})
				check(t, fs.Remove("/store/"+name))
				if damaged := []byte(content); at >= 0 {
					damaged[at] ^= 4
					writeFile(t, fs, name, string(damaged))
				}
				d, _, got, err := tryOpenLog(testOptions(t, fs), 0)
				if err == nil {
					closeDisk(t, d)
				}
				if !errors.Is(err, ErrBroken) && (err != nil || string(got) != entries) {
					t.Errorf("%s at %d: recovered %q, %v", name, at, got, err)
				}
			}
		}
		if _, _, _, err := tryOpenLog(testOptions(t, intact), l.End()+1); !errors.Is(err, ErrBroken) {
			t.Errorf("a log that ends before the checkpoint: %v", err)
		}
	})
}

// FuzzSegmentReader parses an intact frame, arbitrary bytes, and a frame that records a sync.
func FuzzSegmentReader(f *testing.F) {
	const salt, synced = 7, 1 << 40
	frame := func(start, synced Position, payload []byte) []byte {
		b := append(make([]byte, frameHeaderBytes), payload...)
		sealFrame(b, salt, start, synced)
		return b
	}
	f.Add([]byte("a"), frame(1, 0, []byte("b")))
	f.Add([]byte("a"), frame(1, 0, make([]byte, 100))[:50])
	f.Add([]byte{}, make([]byte, readBytes-4))
	f.Fuzz(func(t *testing.T, payload, garbage []byte) {
		file := slices.Concat(segmentHeader(1, salt), frame(0, 0, payload), garbage, frame(synced, synced, nil))
		s, err := newSegmentReader(bytes.NewReader(file), int64(len(file)), 1)
		check(t, err)
		var got []byte
		r := recovery{replay: func(entries []byte) error {
			got = append(got, entries...)
			return nil
		}}
		check(t, r.replaySegment(1, s))
		if !bytes.HasPrefix(got, payload) || int(r.end) != len(got) || r.synced < synced {
			t.Errorf("replayed %q up to %d, synced %d", got, r.end, r.synced)
		}
	})
}
