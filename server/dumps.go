package server

import (
	"context"
	"errors"
	"io"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/server/config"
)

// dumps writes the RDB files that SAVE asks for.
type dumps struct {
	node      *Node
	dir, name string
}

// newDumps returns nil for an in-memory node.
func (n *Node) newDumps(c *config.Config) command.Dumps {
	if c.Dir == "" {
		return nil
	}
	name, _ := c.Inert("dbfilename")
	return &dumps{n, c.Dir, name}
}

// Go implements command.Dumps.
func (d *dumps) Go(run func(context.Context)) {
	d.node.running.Go(func() { run(d.node.life) })
}

// Each implements command.Dumps.
func (d *dumps) Each(visit func(object.Key, *object.Object) error) error {
	return d.node.store.ScanSnapshot(visit)
}

// Write implements command.Dumps. A temporary file left by a crash is overwritten by the next dump.
func (d *dumps) Write(write func(io.Writer) error) (err error) {
	fs := d.node.seams.FS
	half, whole := fs.PathJoin(d.dir, "temp-"+d.name), fs.PathJoin(d.dir, d.name)
	if fs.PathBase(d.name) != d.name {
		return errors.New("dbfilename must be a file name, not a path")
	}
	file, err := disk.Create(fs, half)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = fs.Remove(half) // report the first error
		}
	}()
	err = write(file)
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	if err = fs.Rename(half, whole); err != nil {
		return err
	}
	dir, err := fs.OpenDir(d.dir)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
