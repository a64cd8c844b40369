package command

import (
	"bytes"
	"os"
	"runtime/metrics"
	"strconv"
	"sync"
)

// memory is the memory usage of the process, in bytes.
type memory struct {
	// Objects is the heap's live and uncollected objects, and Used what the Go runtime holds. Resident and Peak come
	// from the operating system.
	Objects, Used, Resident, Peak int64
}

func ReadMemory() memory {
	samples := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
	}
	metrics.Read(samples)
	m := memory{
		Objects: int64(samples[2].Value.Uint64()),
		Used:    int64(samples[0].Value.Uint64() - samples[1].Value.Uint64()),
	}
	m.Resident, m.Peak = m.Used, m.Used
	// Only Linux has this file. Elsewhere the runtime's figures are the fallback.
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return m
	}
	m.Resident = statusField(status, "VmRSS:", m.Used)
	m.Peak = max(m.Used, statusField(status, "VmHWM:", m.Resident))
	return m
}

// statusField reads a field in kilobytes of /proc/self/status.
func statusField(status []byte, name string, fallback int64) int64 {
	_, rest, _ := bytes.Cut(status, []byte("\n"+name))
	line, _, _ := bytes.Cut(rest, []byte("kB"))
	n, err := strconv.ParseInt(string(bytes.TrimSpace(line)), 10, 64)
	if err != nil {
		return fallback
	}
	return n << 10
}

// SystemMemory is the machine's memory in bytes, 0 where it is not known.
var SystemMemory = sync.OnceValue(func() int64 {
	info, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return 0
	}
	return statusField(append([]byte("\n"), info...), "MemTotal:", 0)
})

func ProcessID() int { return os.Getpid() }
