//go:build !linux

package disk

import "errors"

var errNotMapped = errors.New("the file is not in memory")

// mapped is nothing on this system: files are written by system calls.
type mapped []byte

func mapFile(File, int64) (mapped, error) { return nil, errNotMapped }

func (m mapped) close() error { return nil }

func (m mapped) put([]byte, int64) error { return errNotMapped }
