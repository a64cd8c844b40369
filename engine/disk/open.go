package disk

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// cleanupTimeout bounds how long a failed Open waits for Pebble to close, which may block after a fatal error.
const cleanupTimeout = time.Second

// Open opens or creates the store in o.Dir, and calls load to read the caller's state. A failure until load returns
// makes Open fail instead of calling Fatal. load runs on its own goroutine, which Pebble may end on a fatal error.
func Open(o Options, load func(*Disk) error) (*Disk, error) {
	d := &Disk{options: o, turn: make(chan struct{}, 1), openResult: make(chan error, 1)}
	d.ingesting, d.descriptorWaits = make(chan struct{}, 1), make(chan struct{})
	present := directoryFS{o.FS, &d.directory}
	d.options.FS = descriptorFS{present, d}
	d.space.fs, d.space.dir, d.space.logger = present, o.Dir, o.Logger
	d.guarded = d.guard(d.options.FS)
	if err := d.open(load); err != nil {
		return nil, fmt.Errorf("open store %q: %w", o.Dir, err)
	}
	return d, nil
}

func (d *Disk) open(load func(*Disk) error) (err error) {
	// Errors up to the lock never mean that the store is broken.
	if err := makeDirectory(d.options.FS, d.options.Dir); err != nil {
		return err
	}
	d.space.findReserve()
	if d.lock, err = lockDirectory(d.guarded, d.options.Dir); err != nil {
		return err
	}
	d.directory.watch(&d.options)
	d.ctx, d.cancel = context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		d.runOpening(load)
	}()
	if err = <-d.openResult; err == nil {
		return nil
	}
	d.cancel()
	select {
	case <-ended:
	case <-time.After(cleanupTimeout):
	}
	return errors.Join(err, d.unlock())
}

// runOpening opens the store and reports the result, even if Pebble ends the goroutine.
func (d *Disk) runOpening(load func(*Disk) error) {
	returned := false
	defer func() {
		if !returned {
			d.abortOpening(fmt.Errorf("%w: storage gave up", ErrBroken))
			_ = d.shutDown() // last, because it may wait for a mutex that Pebble has left locked
		}
	}()
	err := d.openFiles()
	if err == nil {
		err = load(d)
	}
	if err = d.finishOpening(err); err != nil {
		err = errors.Join(err, d.shutDown())
	}
	returned = true
	d.reportOpening(err)
}

// openFiles checks the directory and opens Pebble.
func (d *Disk) openFiles() error {
	names, err := d.options.FS.List(d.options.Dir)
	if err != nil {
		return err
	}
	found, err := d.checkFormat()
	if err != nil {
		return err
	}
	legacy := found == 0 && hasManifest(names) && d.options.RecoverLegacy != nil
	mark := d.readBrokenMark()
	if mark.present && !(legacy && mark.doubtful()) {
		return mark.err()
	}
	if err := checkManifest(names); err != nil {
		return err
	}
	if err := d.removeTempFiles(names); err != nil {
		return err
	}
	d.space.check()
	if legacy {
		if err := d.recoverLegacy(mark); err != nil {
			return err
		}
	}
	if found != format {
		if err := d.writeFormat(); err != nil {
			return err
		}
	}
	if err := d.openPebble(); err != nil {
		return err
	}
	if d.Headroom() > 0 || d.directory.watched() {
		d.running.Go(d.spaceLoop)
	}
	if d.directory.watched() {
		d.running.Go(d.filesLoop)
	}
	return nil
}

// finishOpening marks the store as open, unless err is set or the store has failed meanwhile, as a compaction may make
// it do. It returns the first failure.
func (d *Disk) finishOpening(err error) error {
	if err != nil {
		d.failOpening(asBroken(err))
	}
	d.openMu.Lock()
	defer d.openMu.Unlock()
	d.opened.Store(d.openErr == nil)
	return d.openErr
}

// failOpening records a failure if the store is still being opened, and reports whether it is.
func (d *Disk) failOpening(err error) bool {
	d.openMu.Lock()
	defer d.openMu.Unlock()
	if d.opened.Load() {
		return false
	}
	if d.openErr == nil {
		d.openErr = err
	}
	d.failed.Store(true)
	return true
}

// abortOpening makes Open fail without waiting for runOpening.
func (d *Disk) abortOpening(err error) { d.reportOpening(d.finishOpening(err)) }

func (d *Disk) reportOpening(err error) {
	select {
	case d.openResult <- err:
	default:
	}
}
