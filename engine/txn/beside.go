package txn

import (
	"errors"
	"math"

	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/runs"
)

// A body that does much must not do it where others wait for it. In an applier others wait for the keys, and on the event loop of a client for the loop. So it is stopped
// there, and begins again elsewhere.

// Takes reports whether a body may go on and make a value of so many bytes. A long one is made beside the applier, where the body begins again.
func (access *Access) Takes(bytes int64) bool {
	return access.stays(bytes > int64(access.base.RowBytes))
}

// passes reports whether a body may go on and look at so many rows of an object.
func (access *Access) passes(rows int) bool { return access.stays(rows > access.base.RowsWithin) }

// stays reports whether a body may go on where it runs. In the applier it may not when it is about to do much.
func (access *Access) stays(much bool) bool {
	if in := access.terms.In; in != nil {
		if err := in.Leave(much); err != nil {
			access.fail(err)
		}
	}
	return access.failed == nil
}

// Far says that the body may walk over many rows, and change many cells. It comes before the first look at a key.
func (access *Access) Far() {
	access.far = true
	if in := access.terms.In; in != nil {
		in.Far()
	}
}

const (
	// Patience is how many rows a body may walk over on the goroutine of its caller, some milliseconds.
	Patience = runs.MostRows
	// Boundless patience lets a body walk over any number of rows.
	Boundless = math.MaxInt
)

// Reader is the body as who reads rows beside the appliers. One that walks over more rows than it may ends with lookup.ErrAgain.
type Reader Access

// Reader is the body that runs.
func (r *Run) Reader() *Reader { return (*Reader)(&r.access) }

// Fail takes the error of a row that could not be read.
func (r *Reader) Fail(err error) { (*Access)(r).fail(err) }

// Ended reports whether the body is to end.
func (r *Reader) Ended() bool { return r.failed != nil }

// Step counts a row that the body has come to.
func (r *Reader) Step() bool {
	r.walked++
	if r.walked > r.terms.Patience {
		r.Fail(lookup.ErrAgain)
	}
	return r.walked <= r.terms.Patience
}

// MayRepeat reports whether the body can begin again.
func (r *Reader) MayRepeat() bool { return r.terms.Patience < Boundless }

// MayWalk reports whether the body may walk over all elements of a collection.
func (r *Reader) MayWalk() bool {
	if r.MayRepeat() {
		r.Fail(lookup.ErrAgain)
		return false
	}
	return true
}

// MayRead reports whether the body may read so many bytes of a text.
func (r *Reader) MayRead(bytes int) bool { return bytes <= r.base.RowBytes || r.MayWalk() }

// Alone is what a body has that runs by itself, on a goroutine of its own. It may have its task end before it does, so that what it
// found first is on its way while it looks for more.
type Alone struct {
	// Answered ends the task. It is nil when that has been done.
	Answered func()
	// Wait lets others run while it calls a function that waits. stop is closed when the store is.
	Wait func(wait func(stop <-chan struct{}))
}

// Alone says that the bodies run by themselves; nil: they do not.
func (r *Run) Alone(a *Alone) { r.access.alone = a }

// Alone reports whether the body runs by itself.
func (access *Access) Alone() bool { return access.alone != nil }

// Answered ends the task, without an error, while its body goes on. The task must not be touched from then on.
func (access *Access) Answered() {
	if answered := access.alone.Answered; answered != nil {
		access.alone.Answered = nil
		go answered()
	}
}

// Wait calls a function that waits, for somebody to take what the body has found. Others may run meanwhile. stop is closed
// when the store is.
func (access *Access) Wait(wait func(stop <-chan struct{})) { access.alone.Wait(wait) }

// Abandon ends the walks of the body: nobody wants what it would find.
func (access *Access) Abandon() { access.fail(errAbandoned) }

// Failed is why not all could be read.
func (access *Access) Failed() error { return access.failed }

var errAbandoned = errors.New("abandoned")
