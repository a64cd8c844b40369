package demo

import "syscall"

// ownProcessGroup puts a process into its own group, and has the kernel resume it when the demo exits. Linux resumes an
// orphaned group by itself only if all threads have stopped by then, and the new parent is in another session.
func ownProcessGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGCONT}
}
