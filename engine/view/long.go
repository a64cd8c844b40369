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

// A command that reads all of a large collection takes long, and views run on the event loops of clients, where others wait
// meanwhile. So a body that walks over more rows than txn.Patience is stopped, and begins again on a goroutine of its own.

// longAtOnce bounds the long reads that run at the same time, those that wait for their client aside.
const longAtOnce = 4

// runLong runs the bodies of tasks that were stopped, each by itself.
func (all *Views) runLong(tasks []*apply.Task, done func()) {
	var left atomic.Int32
	left.Store(int32(len(tasks)))
	for _, t := range tasks {
		t.Err = nil
		all.running.Go(func() {
			all.runAlone(t, func() {
				if left.Add(-1) == 0 {
					done()
				}
			})
		})
	}
}

// runAlone runs the body of a task that was stopped. done is called when the task has ended, which may be before the body does.
func (all *Views) runAlone(t *apply.Task, done func()) {
	all.long <- struct{}{}
	v := all.Open()
	terms := &txn.Alone{Answered: done, Wait: all.awaitReader}
	v.run.SetPatience(txn.Boundless)
	v.run.Alone(terms)
	v.alone = &alone{keys: all.base.Keys, run: &v.run, moments: map[object.Key]*lookup.Moment{}}
	err := v.Run(t.Body)
	err = cmp.Or(err, v.alone.close())
	v.alone = nil
	v.run.Alone(nil)
	v.Close()
	<-all.long
	if terms.Answered != nil {
		t.Err = err
		done()
	}
}

// awaitReader calls a function that waits for somebody to take what a body has found. Others may run meanwhile.
func (all *Views) awaitReader(wait func(stop <-chan struct{})) {
	<-all.long
	wait(all.stop)
	all.long <- struct{}{}
}

// alone is where a body finds keys that runs by itself, and may take as long as it likes: it sees each object as of
// one moment, so it may walk over one twice and find the same.
type alone struct {
	keys    *lookup.Keys
	run     *txn.Run
	moments map[object.Key]*lookup.Moment
}

func (a *alone) load(key object.Key) (*object.Object, error) {
	m := a.moments[key]
	if m == nil {
		if o, err := a.long(key); o != nil || err != nil {
			return o, err
		}
		var err error
		if m, err = a.keys.Moment(key, a.run.Reader()); err != nil {
			return nil, err
		}
		a.moments[key] = m
	}
	return m.Object, nil
}

// long is the object of a long row without cells in others, nil for any other. It is put together once, for the hot cache.
func (a *alone) long(key object.Key) (*object.Object, error) {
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
	a.moments[key] = &lookup.Moment{Object: o}
	return o, nil
}

func (a *alone) close() (err error) {
	for _, m := range a.moments {
		err = errors.Join(err, m.Close())
	}
	if err != nil {
		return fmt.Errorf("read: %w", err)
	}
	return nil
}
