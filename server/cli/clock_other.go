//go:build !linux

package cli

// clockSynchronized returns nil: it is unknown on this platform.
func clockSynchronized() *bool { return nil }
