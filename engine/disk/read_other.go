//go:build !linux

package disk

func readCached(File, []byte, int64) (done, missed bool) { return false, false }
