//go:build !unix

package server

// openFiles returns 0: this platform has no open file limit to query.
func openFiles() int { return 0 }
