package throttle

import (
	"syscall"
	"time"
)

// CPUTimes returns the system and user CPU time of the process.
func CPUTimes() (system, user time.Duration) {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		return 0, 0
	}
	return time.Duration(usage.Stime.Nano()), time.Duration(usage.Utime.Nano())
}
