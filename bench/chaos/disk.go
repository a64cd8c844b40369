//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// diskSize is the size of a node's file system: enough for the workload, and small enough to fill and copy quickly.
const diskSize = 512 << 20

// disk is a file system in an image, mounted where a node keeps its data.
type disk struct {
	image, mounted string
	balloon        string
}

func newDisk(folder string, node int) (*disk, error) {
	d := &disk{
		image:   filepath.Join(folder, fmt.Sprintf("n%d.img", node)),
		mounted: filepath.Join(folder, fmt.Sprintf("n%d", node)),
	}
	d.balloon = filepath.Join(d.mounted, "balloon")
	if err := os.MkdirAll(d.mounted, 0o755); err != nil {
		return nil, err
	}
	if err := d.make(); err != nil {
		return nil, err
	}
	return d, d.mount()
}

// data returns the node's data directory.
func (d *disk) data() string { return filepath.Join(d.mounted, "data") }

// make creates an empty file system.
func (d *disk) make() error {
	_ = os.Remove(d.image) // it may not exist
	if err := os.WriteFile(d.image, nil, 0o600); err != nil {
		return err
	}
	if err := os.Truncate(d.image, diskSize); err != nil {
		return err
	}
	return command("mkfs.ext4", "-q", "-F", "-m", "0", d.image)
}

// mount mounts the image with a long commit interval, so that a copy misses unsynced data.
func (d *disk) mount() error { return command("mount", "-o", "loop,commit=300", d.image, d.mounted) }

func (d *disk) unmount() error { return command("umount", d.mounted) }

// freeze makes all writes wait until thaw.
func (d *disk) freeze() error { return command("fsfreeze", "--freeze", d.mounted) }

func (d *disk) thaw() error { return command("fsfreeze", "--unfreeze", d.mounted) }

// copied returns the path that copy writes to.
func (d *disk) copied() string { return d.image + ".copy" }

// copy captures the image as a power failure would leave it: unsynced data is still in the page cache and is not
// copied. Nothing may sync during the copy, or it would be inconsistent.
func (d *disk) copy() error {
	return command("cp", "--sparse=always", "--reflink=auto", d.image, d.copied())
}

// replace swaps in another image. The disk must not be in use.
func (d *disk) replace(image string) error {
	if err := d.unmount(); err != nil {
		return err
	}
	if err := os.Rename(image, d.image); err != nil {
		return err
	}
	return d.mount()
}

// format empties the disk.
func (d *disk) format() error {
	if err := d.unmount(); err != nil {
		return err
	}
	if err := d.make(); err != nil {
		return err
	}
	return d.mount()
}

// fill allocates all remaining space.
func (d *disk) fill() error {
	f, err := os.Create(d.balloon)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // its contents do not matter
	at := int64(0)
	for _, step := range []int64{16 << 20, 1 << 20, 64 << 10, 4 << 10} {
		for err = nil; err == nil; at += step {
			err = unix.Fallocate(int(f.Fd()), 0, at, step)
			if err != nil {
				break
			}
		}
		if !errors.Is(err, unix.ENOSPC) {
			return fmt.Errorf("fill the disk: %w", err)
		}
	}
	return nil
}

// empty frees the space that fill allocated.
func (d *disk) empty() error { return os.Remove(d.balloon) }
