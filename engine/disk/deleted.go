package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/kindredkv/kindred/internal/throttle"
)

// A file that another program deletes stays usable while it is open, so only the next start would miss it. The store
// therefore looks for its files while it still has the data. A checkpoint replaces lost segments of the log. Other
// files cannot be replaced, and the directory counts as missing until they are back.

// filesDutyCycle limits the checks of a store with very many tables.
var filesDutyCycle = throttle.DutyCycle{RestRatio: 100, MaxRest: time.Minute}

func (d *Disk) filesLoop() {
	for took := time.Duration(0); d.sleep(max(time.Second, filesDutyCycle.RestAfter(took))); {
		began := time.Now()
		d.checkFiles()
		took = time.Since(began)
		if log := d.log.Load(); log != nil {
			notify(log.maintenanceDue)
		}
	}
}

// checkFiles determines whether the directory is incomplete. Pebble may just have replaced a file, so that takes two
// equal results. An error leaves the previous state.
func (d *Disk) checkFiles() {
	name, err := d.findMissing()
	if err == nil && name != "" {
		if again, err := d.findMissing(); err != nil || again != name {
			return
		}
	}
	if err != nil || d.directory.checkPath() != nil {
		return
	}
	switch was := d.directory.incomplete.Swap(name != ""); {
	case name != "" && !was:
		d.options.Logger.Error("a file of the store was deleted or moved: writes that add data are refused. Move it "+
			"back. If it is gone and the node has no replicas, run kindred backup before you stop it",
			"file", d.path(name))
	case was && name == "":
		d.options.Logger.Warn("the files of the store are back", "dir", d.options.Dir)
	}
}

func (d *Disk) findMissing() (name string, err error) {
	levels, err := d.db.SSTables()
	if err != nil {
		return "", err
	}
	names, err := d.space.fs.List(d.options.Dir) // which does not wait for a descriptor
	return firstMissing(names, slices.Concat(levels...)), err
}

// firstMissing returns a file that the store needs and the names lack, or "". It ignores the log.
func firstMissing(names []string, tables []pebble.SSTableInfo) string {
	slices.Sort(names)
	has := func(name string) bool {
		_, found := slices.BinarySearch(names, name)
		return found
	}
	manifest, version := manifestMarker+"*", versionMarker+"*"
	for _, name := range names {
		switch {
		case strings.HasPrefix(name, manifestMarker): // followed by a sequence number, a dot and the manifest
			manifest = name[strings.LastIndexByte(name, '.')+1:]
		case strings.HasPrefix(name, versionMarker):
			version = name
		}
	}
	needed := []string{formatFile, version, manifest}
	for _, t := range tables {
		needed = append(needed, fmt.Sprintf("%s.sst", t.BackingSSTNum))
	}
	if at := slices.IndexFunc(needed, func(name string) bool { return !has(name) }); at >= 0 {
		return needed[at]
	}
	return ""
}

// Lost signals, repeatedly, while entries that are not truncated are in a lost segment. They need a checkpoint.
func (l *Log) Lost() <-chan struct{} { return l.lost }

// isLost reports whether a segment's file was deleted, emptied or replaced. Further writes restore the size of an
// emptied file, but not its header.
func (l *Log) isLost(s *segment) bool {
	header := make([]byte, segmentHeaderBytes)
	file, err := l.disk.space.fs.Open(l.segmentPath(s)) // which does not wait for a descriptor
	if err == nil {
		_, err = file.ReadAt(header, 0)
		_ = file.Close() // nothing was written
	}
	gone := errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.EOF)
	differs := err == nil && !bytes.Equal(header, segmentHeader(s.number, s.salt))
	return (gone || differs) && l.disk.directory.check() == nil
}

// findLost marks the lost segments, and discards such a spare.
func (l *Log) findLost() error {
	if !l.disk.directory.watched() {
		return nil
	}
	l.writeMu.Lock()
	segments, spare := l.segments, l.spare
	l.writeMu.Unlock()
	for _, s := range segments {
		if !s.lost && l.isLost(s) {
			s.lost = true
			l.disk.options.Logger.Error("a segment of the write-ahead log was deleted or overwritten: a checkpoint "+
				"saves its data again", "file", l.segmentPath(s))
		}
	}
	if spare == nil || !l.isLost(spare) {
		return nil
	}
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	if l.spare != spare { // it is active, and the next call marks it
		return nil
	}
	l.spare = nil
	l.fileBytes.Add(-spare.size)
	return spare.close()
}
