package server

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// The kernel applies the limits of every cgroup from the process's own up to the root; see cgroups(7).
// /proc/self/cgroup names the group. /proc/self/mountinfo gives the hierarchy's mount point and the group mounted
// there: a container may see only its own subtree.

// memoryHierarchy is a cgroup hierarchy that can limit memory.
type memoryHierarchy struct {
	kind       string   // file system type: cgroup2 or cgroup
	controller string   // as named in /proc/self/cgroup and the mount options; empty in v2
	bounds     []string // files that hold a limit in bytes
}

// memoryHierarchies lists cgroup v2 and v1. Both may be mounted, with the memory controller in one of them.
var memoryHierarchies = []memoryHierarchy{
	{kind: "cgroup2", bounds: []string{"memory.max", "memory.high"}}, // the kernel throttles above memory.high
	{kind: "cgroup", controller: "memory", bounds: []string{"memory.limit_in_bytes"}},
}

// unbounded means no limit. The value that cgroup v1 uses for this is larger.
const unbounded = 1 << 60

// groupMemory returns the lowest cgroup memory limit of this process, or 0 if there is none.
func groupMemory(root fs.FS) int64 {
	lowest := int64(unbounded)
	for _, h := range memoryHierarchies {
		group, ok := h.group(root)
		if !ok {
			continue
		}
		mount, seenFrom, ok := h.mount(root)
		if !ok {
			continue
		}
		below, within := strings.CutPrefix(group, strings.TrimSuffix(seenFrom, "/"))
		if !within || (below != "" && below[0] != '/') {
			below = "" // the group is not visible, but the limit at the mount point applies to it
		}
		top := strings.TrimPrefix(mount, "/")
		for at := path.Join(top, below); ; at = path.Dir(at) {
			for _, file := range h.bounds {
				lowest = min(lowest, readBound(root, path.Join(at, file)))
			}
			if len(at) <= len(top) {
				break
			}
		}
	}
	if lowest == unbounded {
		return 0
	}
	return lowest
}

// group returns the process's group in the hierarchy.
func (h memoryHierarchy) group(root fs.FS) (string, bool) {
	text, _ := fs.ReadFile(root, "proc/self/cgroup") // missing on systems without cgroups
	for line := range strings.Lines(string(text)) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3) // number, controllers, group
		if len(parts) == 3 && hasWord(parts[1], h.controller) && (h.controller != "" || parts[0] == "0") {
			return path.Clean(parts[2]), true
		}
	}
	return "", false
}

// mount returns the hierarchy's mount point and the group mounted there.
func (h memoryHierarchy) mount(root fs.FS) (at, top string, ok bool) {
	text, _ := fs.ReadFile(root, "proc/self/mountinfo")
	for line := range strings.Lines(string(text)) {
		mounted, system, ok := strings.Cut(line, " - ")
		fields, kind := strings.Fields(mounted), strings.Fields(system)
		if ok && len(fields) >= 5 && len(kind) == 3 && kind[0] == h.kind &&
			(h.controller == "" || hasWord(kind[2], h.controller)) {
			return fields[4], fields[3], true
		}
	}
	return "", "", false
}

// hasWord reports whether a comma-separated list contains word.
func hasWord(list, word string) bool { return slices.Contains(strings.Split(list, ","), word) }

// readBound reads a limit in bytes. It returns unbounded if there is none.
func readBound(root fs.FS, file string) int64 {
	text, err := fs.ReadFile(root, file)
	if err == nil {
		if bound, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil { // "max" means no limit
			return bound
		}
	}
	return unbounded
}
