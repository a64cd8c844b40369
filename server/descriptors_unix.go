//go:build unix

package server

import "syscall"

// openFiles returns the open file limit, or 0 if unknown. The Go runtime has already raised the soft limit to the hard
// limit.
func openFiles() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0
	}
	return int(min(uint64(limit.Cur), 1<<30)) // the limit is signed on some systems
}
