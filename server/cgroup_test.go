package server

import (
	"testing"
	"testing/fstest"
)

// files is a file system of texts by name.
func files(texts map[string]string) fstest.MapFS {
	m := fstest.MapFS{}
	for name, text := range texts {
		m[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return m
}

// The files are as Linux has them under systemd, in containers, and with both versions of control groups.
func TestGroupMemory(t *testing.T) {
	const (
		v2 = "30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"
		v1 = "31 22 0:28 / /sys/fs/cgroup rw - tmpfs tmpfs rw,mode=755\n" +
			"32 31 0:29 / /sys/fs/cgroup/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct\n" +
			"35 31 0:32 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n"
		hybrid = "41 31 0:38 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n"
		none   = "9223372036854771712\n"
	)
	for name, c := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"no control groups": {nil, 0},
		"unit with MemoryMax": {map[string]string{
			"proc/self/cgroup": "0::/system.slice/kindred.service\n", "proc/self/mountinfo": v2,
			"sys/fs/cgroup/system.slice/memory.max":                 "max\n",
			"sys/fs/cgroup/system.slice/kindred.service/memory.max": "536870912\n",
		}, 512 << 20},
		"slice with less than its unit": {map[string]string{
			"proc/self/cgroup": "0::/system.slice/kindred.service\n", "proc/self/mountinfo": v2,
			"sys/fs/cgroup/system.slice/memory.max":                 "268435456\n",
			"sys/fs/cgroup/system.slice/kindred.service/memory.max": "536870912\n",
		}, 256 << 20},
		"unit with MemoryHigh": {map[string]string{
			"proc/self/cgroup": "0::/system.slice/kindred.service\n", "proc/self/mountinfo": v2,
			"sys/fs/cgroup/system.slice/kindred.service/memory.max":  "max\n",
			"sys/fs/cgroup/system.slice/kindred.service/memory.high": "536870912\n",
		}, 512 << 20},
		"unit without a bound": {map[string]string{
			"proc/self/cgroup": "0::/system.slice/kindred.service\n", "proc/self/mountinfo": v2,
			"sys/fs/cgroup/system.slice/kindred.service/memory.max": "max\n",
		}, 0},
		"container with a name space of its own": {map[string]string{
			"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": v2,
			"sys/fs/cgroup/memory.max": "536870912\n",
		}, 512 << 20},
		"version 1": {map[string]string{
			"proc/self/cgroup": "5:cpu,cpuacct:/other\n" +
				"4:memory:/system.slice/kindred.service\n1:name=systemd:/x\n",
			"proc/self/mountinfo":                                                     v1,
			"sys/fs/cgroup/memory/memory.limit_in_bytes":                              none,
			"sys/fs/cgroup/memory/system.slice/kindred.service/memory.limit_in_bytes": "536870912\n",
		}, 512 << 20},
		"version 1 without a bound": {map[string]string{
			"proc/self/cgroup": "4:memory:/\n", "proc/self/mountinfo": v1,
			"sys/fs/cgroup/memory/memory.limit_in_bytes": none,
		}, 0},
		"container of version 1": {map[string]string{
			"proc/self/cgroup": "4:memory:/docker/5a\n",
			"proc/self/mountinfo": "35 31 0:32 /docker/5a /sys/fs/cgroup/memory ro master:9 - " +
				"cgroup cgroup rw,memory\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "536870912\n",
		}, 512 << 20},
		"both versions": {map[string]string{
			"proc/self/cgroup": "4:memory:/job\n0::/job\n", "proc/self/mountinfo": v1 + hybrid,
			"sys/fs/cgroup/memory/job/memory.limit_in_bytes": "536870912\n",
		}, 512 << 20},
		"group out of sight": {map[string]string{
			"proc/self/cgroup":         "0::/elsewhere\n",
			"proc/self/mountinfo":      "30 23 0:26 /machine /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n",
			"sys/fs/cgroup/memory.max": "536870912\n",
		}, 512 << 20},
	} {
		if got := groupMemory(files(c.files)); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
