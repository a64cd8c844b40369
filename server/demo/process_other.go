//go:build !linux

package demo

import "syscall"

// ownProcessGroup puts a process into its own group. If the demo exits while the process is stopped, the kernel resumes
// the orphaned group.
func ownProcessGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
