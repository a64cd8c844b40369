package disk

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
)

// brokenFile holds the reason why a running store found itself damaged. Without it the store would usually open again,
// and fail at the next read of the same place.
const brokenFile = "broken"

// markPrefix starts brokenFile in formats 5 and later, where only a program that knows the format can have written it.
const markPrefix = "confirmed: "

// brokenMark is the content of brokenFile.
type brokenMark struct {
	present bool
	reason  string
}

// doubtful reports whether an earlier program may have mistaken rows of a later format for corrupt ones.
func (m brokenMark) doubtful() bool {
	return !strings.HasPrefix(m.reason, markPrefix) && strings.Contains(m.reason, "corrupt")
}

func (m brokenMark) err() error {
	return fmt.Errorf("%w: found in its last run: %s", ErrBroken, strings.TrimPrefix(m.reason, markPrefix))
}

func (d *Disk) writeBrokenMark(reason error) {
	file, err := Create(d.options.FS, d.path(brokenFile))
	if err == nil {
		_, err = file.Write([]byte(markPrefix + reason.Error()))
		err = errors.Join(err, file.Sync(), file.Close(), syncDir(d.options.FS, d.options.Dir))
	}
	if err != nil {
		d.options.Logger.Error("the store could not be marked as broken", "error", err)
	}
}

func (d *Disk) readBrokenMark() brokenMark {
	if _, err := d.options.FS.Stat(d.path(brokenFile)); err != nil {
		return brokenMark{}
	}
	reason, _ := d.readSmallFile(brokenFile) // the mark counts even without its reason
	return brokenMark{present: true, reason: reason}
}

// These start the names of the files that point to Pebble's current manifest, and that give its format.
const manifestMarker, versionMarker = "marker.manifest.", "marker.format-version."

func hasManifest(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, manifestMarker) })
}

// checkManifest returns ErrBroken if a directory has data but lacks a marker. Pebble would treat it as a new store and
// delete the data.
func checkManifest(names []string) error {
	hasData := slices.ContainsFunc(names, func(name string) bool {
		ext := path.Ext(name)
		return isStoreFile(name) && (ext == ".sst" || ext == ".log" || ext == segmentExt)
	})
	if hasData && !hasManifest(names) {
		return fmt.Errorf("%w: the file marker.manifest.* is missing", ErrBroken)
	}
	isLog := func(name string) bool { return path.Ext(name) == segmentExt && isStoreFile(name) }
	isVersion := func(name string) bool { return strings.HasPrefix(name, versionMarker) }
	if slices.ContainsFunc(names, isLog) && !slices.ContainsFunc(names, isVersion) {
		return fmt.Errorf("%w: the file marker.format-version.* is missing", ErrBroken)
	}
	return nil
}
