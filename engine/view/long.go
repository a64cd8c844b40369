package view

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/apply"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/txn"
)

// Views run on clients' event loops, where reading a whole large collection would delay other clients. A function that
// scans more than txn.ScanLimit rows is therefore stopped, and restarted on its own goroutine as a long read.

// maxLongReads limits concurrent long reads, not counting those that wait for their client.
const maxLongReads = 4

// runLong restarts stopped tasks, each on its own goroutine.
func (all *Views) runLong(tasks []*apply.Task, done func()) {
	var left atomic.Int32
	left.Store(int32(len(tasks)))
	for _, t := range tasks {
		t.Err = nil
		all.running.Go(func() {
			all.runInBackground(t, func() {
				if left.Add(-1) == 0 {
					done()
				}
			})
		})
	}
}

// runInBackground runs a stopped task as a long read. done is called when the task finishes, which may be before its
// function returns.
func (all *Views) runInBackground(t *apply.Task, done func()) {
	all.long <- struct{}{}
	v := all.Open()
	hooks := &txn.Background{Finish: done, Wait: all.awaitReader}
	v.runner.SetScanLimit(txn.NoScanLimit)
	v.runner.SetBackground(hooks)
	v.long = &longRead{keys: all.base.Keys, runner: &v.runner, snapshots: map[object.Key]*lookup.Moment{}}
	err := v.Run(t.Func)
	err = cmp.Or(err, v.long.close())
	v.long = nil
	v.runner.SetBackground(nil)
	v.Close()
	<-all.long
	if hooks.Finish != nil {
		t.Err = err
		done()
	}
}

// awaitReader calls a function that blocks until a consumer takes a long read's results. Another long read may run
// meanwhile.
func (all *Views) awaitReader(wait func(stop <-chan struct{})) {
	<-all.long
	wait(all.stop)
	all.long <- struct{}{}
}

// longRead supplies keys to a function without a scan limit. It keeps a snapshot of each object, so two scans of one
// object give the same result.
type longRead struct {
	keys      *lookup.Keys
	runner    *txn.Runner
	snapshots map[object.Key]*lookup.Moment
}

func (a *longRead) load(key object.Key) (*object.Object, error) {
	m := a.snapshots[key]
	if m == nil {
		if o, err := a.loadLongRow(key); o != nil || err != nil {
			return o, err
		}
		var err error
		if m, err = a.keys.Moment(key, a.runner.Reader()); err != nil {
			return nil, err
		}
		a.snapshots[key] = m
	}
	return m.Object, nil
}

// loadLongRow returns an object that is stored in pieces and has no cells in rows, and nil for any other. Its record is
// assembled once, for the hot cache.
func (a *longRead) loadLongRow(key object.Key) (*object.Object, error) {
	r, err := a.keys.Load(key)
	if err != nil {
		return nil, err
	}
	if _, ok := row.PiecesOf(r.Row()); !ok {
		return nil, nil
	}
	o, err := a.keys.Decode(r)
	if err != nil || o == nil || o.Outline != nil {
		return nil, err
	}
	a.snapshots[key] = &lookup.Moment{Object: o}
	return o, nil
}

func (a *longRead) close() (err error) {
	for _, m := range a.snapshots {
		err = errors.Join(err, m.Close())
	}
	if err != nil {
		return fmt.Errorf("read: %w", err)
	}
	return nil
}
