package server

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/kindredkv/kindred/server/config"
	"github.com/kindredkv/kindred/server/heap"
)

// shards returns the number of store shards. Each keeps up to 3 MB of partly filled slabs.
func shards(c *config.Config) int { return parallelism(c, 128<<20) }

// eventLoops returns the number of event loops. Each keeps about 1 MB of buffers under load.
func eventLoops(c *config.Config) int { return parallelism(c, 32<<20) }

// parallelism is one for every two processors, since shards and event loops share them. A small maxmemory cannot spare
// the memory of so many, and allows one for each of these bytes.
func parallelism(c *config.Config, bytes int64) int {
	n := runtime.GOMAXPROCS(0) / 2
	if c.MaxMemory > 0 {
		n = min(n, int(c.MaxMemory/bytes))
	}
	return max(1, n)
}

// syncsVotes reports whether the log is synced all the time, while the event loop goes on.
func syncsVotes(c *config.Config) bool { return c.Dir != "" && len(c.SerialKeys) > 0 }

// spareProcessor raises GOMAXPROCS by one on a small machine, for the goroutine that syncs. While no processor is idle,
// the runtime takes that of every blocked system call away, and polls for this every 20 µs.
type spareProcessor struct {
	mu    sync.Mutex // guards added
	added bool
}

func (s *spareProcessor) set(wanted bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch n := runtime.GOMAXPROCS(0); {
	case s.added && !wanted:
		runtime.SetDefaultGOMAXPROCS()
		s.added = false
	case !s.added && wanted && n <= 2 && os.Getenv("GOMAXPROCS") == "":
		runtime.GOMAXPROCS(n + 1)
		s.added = true
	}
}

// Without maxmemory, a store on disk keeps data in up to a third of the machine's memory.
const (
	cacheShare   = 3
	defaultCache = 256 << 20 // if the machine's memory is unknown
)

// slotBytes is about the memory that the summaries and indexes of all slots take besides the data.
const slotBytes = 6 << 20

// dataBytes returns the part of maxmemory that is for data. A sixteenth is headroom for the garbage collector.
func dataBytes(c *config.Config) int64 {
	return c.MaxMemory - c.MaxMemory/16 - min(c.MaxMemory/16, slotBytes)
}

// blockCacheLimit returns the size up to which Pebble's block cache may grow, or 0 for the default.
func blockCacheLimit(c *config.Config) int64 {
	if c.MaxMemory > 0 {
		return max(1, c.MaxMemory/4)
	}
	return totalMemory() / cacheShare / 4
}

// readHeadroom returns the collector's additional headroom on disk, where each read leaves a block as garbage.
func readHeadroom(c *config.Config) int64 { return min(c.MaxMemory/4, heap.MinHeadroom) }

// cacheBytes returns how much data a store on disk keeps in memory, beside a block cache of some size.
func cacheBytes(c *config.Config, blocks int64) int64 {
	if c.MaxMemory > 0 {
		return max(1, dataBytes(c)-blocks-readHeadroom(c))
	}
	if total := totalMemory(); total > 0 {
		return total / cacheShare
	}
	return defaultCache
}

// cacheBeside is cacheBytes while the heap holds so many other bytes. The cache yields up to half of its size to
// whatever grows with the load: request ids, backlogs, votes and the buffers of clients.
func cacheBeside(c *config.Config, blocks, other int64) int64 {
	full, excess := cacheBytes(c, blocks), other-heapOverhead(c)
	if blocksOnHeap {
		excess -= blocks
	}
	return full - min(max(excess, 0), full/2)
}

// defaultCacheBeside is cacheBeside without maxmemory. The live heap is kept to three quarters of its limit.
func defaultCacheBeside(total, other int64) int64 {
	full := total / cacheShare
	return max(full/2, min(full, total/100*heapShare/4*3-other))
}

// heapShare is the percentage of the machine's memory that the heap may use when maxmemory is not set.
const heapShare = 70

// The process may exceed maxmemory by a tenth and allowance. Its executable's pages take up to executableBytes of that.
const allowance, executableBytes = 40 << 20, 38 << 20

// heapOverhead returns what the heap may take on top of maxmemory and a sixteenth of it.
func heapOverhead(c *config.Config) int64 {
	return min(12<<20, c.MaxMemory/10-c.MaxMemory/16+allowance-executableBytes)
}

// heapLimit returns the soft memory limit for the Go runtime beside a block cache of some size, or 0 if unknown.
func heapLimit(c *config.Config, blocks int64) int64 {
	if c.MaxMemory > 0 {
		return c.MaxMemory + c.MaxMemory/16 + heapOverhead(c) - outsideHeap(c, blocks)
	}
	return totalMemory() / 100 * heapShare
}

// outsideHeap returns the part of maxmemory that Go's runtime cannot count: blocks from malloc, its fragmentation and
// the larger program.
func outsideHeap(c *config.Config, blocks int64) int64 {
	if blocksOnHeap || c.Dir == "" {
		return 0
	}
	return blocks + readHeadroom(c)
}

// backlogBytes returns repl-backlog-size. Its default is lowered to fit a small maxmemory.
func backlogBytes(c *config.Config) int64 {
	if c.MaxMemory > 0 && c.ReplBacklogSize == config.Default().ReplBacklogSize {
		return min(c.ReplBacklogSize, c.MaxMemory/16)
	}
	return c.ReplBacklogSize
}

// memoryGauge measures the memory that the process may use.
type memoryGauge struct {
	root fs.FS
	last atomic.Int64
}

var systemMemory = memoryGauge{root: os.DirFS("/")}

// totalMemory returns the lower of the machine's memory and the cgroup limit, or 0 if unknown.
func totalMemory() int64 { return systemMemory.read() }

// read repeats its last result while the process is out of descriptors, which would look like the absence of a limit.
func (g *memoryGauge) read() int64 {
	root := &starvedFS{FS: g.root}
	total := memInfo(root, "MemTotal:")
	if bound := groupMemory(root); bound > 0 && (total == 0 || bound < total) {
		total = bound
	}
	if !root.starved {
		g.last.Store(total)
	}
	return g.last.Load()
}

// starvedFS notes whether a file could not be opened for lack of a descriptor.
type starvedFS struct {
	fs.FS
	starved bool
}

func (s *starvedFS) Open(name string) (fs.File, error) {
	f, err := s.FS.Open(name)
	s.starved = s.starved || errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
	return f, err
}

// memInfo returns a field of /proc/meminfo, in bytes, or 0 if it is missing.
func memInfo(root fs.FS, name string) int64 {
	b, err := fs.ReadFile(root, "proc/meminfo")
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(b)) {
		fields := strings.Fields(line)
		if len(fields) >= 2 && fields[0] == name {
			kilobytes, _ := strconv.ParseInt(fields[1], 10, 64)
			return kilobytes << 10
		}
	}
	return 0
}
