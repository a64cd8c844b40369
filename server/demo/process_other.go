//go:build !unix

package demo

import "syscall"

// Other systems cannot pause a process: sending these signals returns an error.
const (
	stopSignal = syscall.Signal(0)
	goOnSignal = syscall.Signal(0)
)

func apart() *syscall.SysProcAttr { return nil }
