package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// maxmemoryMB is the limit of the evicting cache, and of the store that exceeds its memory.
const maxmemoryMB = 64

// resident returns a step that waits, and then reads a line of the process's status in MB.
func (f *fleet) resident(c column, line string, wait time.Duration) step {
	c.smaller = true
	return step{column: c, measure: func(s *system) (float64, error) {
		time.Sleep(wait / time.Duration(f.part))
		size, err := s.memory(line)
		return float64(size) / (1 << 20), err
	}}
}

// bounded measures the peak resident size, which may exceed maxmemory by a tenth plus 40 MB.
func (f *fleet) bounded(table string) step {
	return f.resident(column{table: table, name: "peak resident MB", absolute: true, aim: 1.1*maxmemoryMB + 40},
		"VmHWM", 0)
}

// residentSize writes each data set to a fresh server. The peer keeps no append-only file, whose buffers would count.
func (f *fleet) residentSize() contest {
	const table = "resident MB"
	holding := func(name string, n int, write writer) step {
		return f.resident(column{table: table, name: name}, "VmRSS", 2*time.Second).
			after(func(s *system) error { return fill(s.port, f.scale(n), write) })
	}
	flushed := f.resident(column{table: table, name: "after FLUSHALL", absolute: true}, "VmRSS", 5*time.Second).
		after(flushAll)
	empty := f.resident(column{table: table, name: "empty", absolute: true}, "VmRSS", 0)
	rounds := []round{
		{empty, holding("2 M keys", 2_000_000, writeKeys), flushed}, {holding("1 M hashes", 1_000_000, writeHashes)},
	}
	for _, kind := range collectionKinds {
		rounds = append(rounds, round{holding(kind+" of 1 M", 1_000_000, writeMembers("large", kind))})
	}
	return contest{title: "Memory", once: true, peers: []peer{valkeyPeer}, rounds: rounds, contestants: slices.Concat(
		f.singleNodes(", `dir \"\"`", 1.25, "--dir", ""), f.singleNodes(", on disk", 1.5),
		[]contestant{f.singleServer(f.valkey(), "--appendonly", "no")},
	)}
}

// evictingCache fills a cache with a Zipf trace, and then writes new keys to it. Neither side uses the disk.
func (f *fleet) evictingCache() contest {
	table := fmt.Sprintf("`maxmemory %dmb`, `allkeys-lru`", maxmemoryMB)
	limit := []string{"--maxmemory", fmt.Sprint(maxmemoryMB, "mb"), "--maxmemory-policy", "allkeys-lru"}
	zipf := column{table: table, name: "Zipf hits, %", digits: 1, aim: 1}
	hits := step{column: zipf, measure: func(s *system) (float64, error) {
		return zipfHits(s.port, f.scale(3_000_000))
	}}
	writes := load{test: "set", pipeline: 16, requests: 600_000, random: 100_000_000}
	return contest{
		title: "A full cache", peers: []peer{valkeyPeer},
		contestants: append(f.singleNodes("", 0, slices.Concat(limit, []string{"--dir", ""})...),
			f.singleServer(f.valkey(), slices.Concat(limit, []string{"--appendonly", "no"})...)),
		rounds: []round{{hits, f.rate(table, "SET P16 /s", 0.8, writes), f.bounded(table)}},
	}
}

// zipfHits reads keys in a fixed Zipf trace, and writes those that miss. It returns the percentage of hits in the last
// third of the trace.
func zipfHits(port, requests int) (float64, error) {
	// The offset of 100 flattens the head, so that the cache is full long before the counting starts.
	trace := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.01, 100, 10_000_000)
	var reads []*redis.StringCmd
	var hits, counted float64
	// Each pipeline writes what the previous one missed.
	err := fill(port, requests, func(ctx context.Context, p redis.Pipeliner, from, to int) {
		for _, read := range reads {
			if read.Err() != nil {
				p.Set(ctx, read.Args()[1].(string), value, 0)
			}
			if from > requests*2/3 {
				counted++
				hits += float64(len(read.Val()) / len(value))
			}
		}
		reads = reads[:0]
		for range to - from {
			reads = append(reads, p.Get(ctx, numbered(int(trace.Uint64()))))
		}
	})
	return 100 * hits / counted, err
}

// beyondMemory reads and writes ten times as much data as the servers may keep in memory.
func (f *fleet) beyondMemory() contest {
	keys := f.tenTimesMemory()
	return f.onDisk("Data larger than memory", "keys",
		func(s *system) error { return fill(s.port, keys, writeRandomKeys) },
		load{test: "get", pipeline: 1, requests: 100_000}, load{test: "get", pipeline: 16, requests: 300_000},
		load{test: "set", pipeline: 1, requests: 100_000}, load{test: "set", pipeline: 16, requests: 600_000})
}

// hashBeyondMemory is beyondMemory for the fields of one hash.
func (f *fleet) hashBeyondMemory() contest {
	read, write := []string{"HGET", "hash", "key:__rand_int__"}, []string{"HSET", "hash", "key:__rand_int__", value}
	return f.onDisk("A hash larger than memory", "fields", f.fillLargeHash,
		load{command: read, pipeline: 1, requests: 50_000}, load{command: read, pipeline: 16, requests: 100_000},
		load{command: write, pipeline: 1, requests: 50_000}, load{command: write, pipeline: 16, requests: 150_000})
}

func (f *fleet) tenTimesMemory() int {
	return f.scale(10 * maxmemoryMB << 20 / (len(numbered(0)) + len(value)))
}

// fillLargeHash lifts Kindred's maxmemory until a restart, because filling the hash within it takes many minutes.
func (f *fleet) fillLargeHash(s *system) error {
	if !slices.Contains(s.processes[0].cmd.Args, "--maxmemory") {
		return fill(s.port, f.tenTimesMemory(), writeRandomFields)
	}
	c := connect(s.port)
	defer c.Close()
	return errors.Join(c.ConfigSet(context.Background(), "maxmemory", "0").Err(),
		fill(s.port, f.tenTimesMemory(), writeRandomFields), s.settle(10), s.processes[0].kill(), f.relaunch(s))
}

// onDisk compares with Kvrocks on the items that populate writes.
func (f *fleet) onDisk(title, items string, populate func(*system) error, loads ...load) contest {
	table := fmt.Sprintf("%d %s, `maxmemory %dmb`", f.tenTimesMemory(), items, maxmemoryMB)
	var r round
	for _, l := range loads {
		name := strings.ToUpper(l.test)
		if l.command != nil {
			name = l.command[0]
		}
		l.random = f.tenTimesMemory()
		s := f.rateInBursts(table, fmt.Sprintf("%s P%d /s", name, l.pipeline), 1, l)
		if strings.HasSuffix(name, "GET") {
			s = s.after(cacheTables)
		}
		r = append(r, s)
	}
	c := contest{
		title: title, once: true, interleaved: true, rounds: []round{append(r, f.bounded(table))},
		contestants: f.singleNodes("", 0, "--maxmemory", fmt.Sprint(maxmemoryMB, "mb")), peers: []peer{kvrocksPeer},
	}
	for _, p := range f.kvrocks {
		start := func() (*system, error) { return f.startKvrocks(p) }
		c.contestants = append(c.contestants, contestant{name: p.name, peer: true, start: start})
	}
	for i, empty := range c.contestants {
		c.contestants[i].start = func() (*system, error) {
			s, err := empty.start()
			if err != nil {
				return nil, err
			}
			return s, errors.Join(populate(s), s.settle(1))
		}
	}
	return c
}

// cacheTables reads a server's tables into the page cache. A machine may drop idle pages while the other server is
// filled, which would put only the first at a disadvantage.
func cacheTables(s *system) error {
	return filepath.WalkDir(filepath.Dir(s.processes[0].log), func(path string, _ fs.DirEntry, err error) error {
		if err == nil && filepath.Ext(path) == ".sst" {
			_, err = os.ReadFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) { // a compaction has replaced it
			return nil
		}
		return err
	})
}

// startKvrocks gives half of the memory to the block cache, and half to two memtables.
func (f *fleet) startKvrocks(p program) (*system, error) {
	dir := filepath.Join(f.dir, "kvrocks")
	return f.startSingle(p, dir, f.base, "--port", strconv.Itoa(f.base), "--dir", dir, "--log-dir", "stdout",
		"--workers", strconv.Itoa(runtime.NumCPU()), "--rocksdb.block_cache_size", strconv.Itoa(maxmemoryMB/2),
		"--rocksdb.write_buffer_size", strconv.Itoa(maxmemoryMB/4), "--rocksdb.max_write_buffer_number", "2")
}

// restartTime measures the time to the first read after kill -9 under load.
func (f *fleet) restartTime() contest {
	items := f.scale(10_000_000)
	restart := func(name string, write writer, data crashLoad) round {
		c := column{
			table: "seconds to the first reply", name: fmt.Sprint(items, " ", name), digits: 2, smaller: true,
			absolute: true, aim: 3,
		}
		measure := step{column: c, measure: func(s *system) (float64, error) {
			took, err := f.crashAndStart(s, items, data)
			return took.Seconds(), err
		}}
		return round{measure.after(func(s *system) error { return fill(s.port, items, write) })}
	}
	return contest{title: "Restart after a crash", once: true, contestants: f.singleNodes("", 0), rounds: []round{
		restart("keys", writeKeys, crashOfKeys), restart("fields of one hash", writeRandomFields, crashOfFields),
	}}
}
