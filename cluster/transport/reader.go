package transport

import (
	"errors"

	"github.com/kindredkv/kindred/internal/tlsstream"
)

// Each connection has a reader goroutine, which lends it to an event loop (Options.Watch) and sleeps. Messages from
// peers are then served in the same rounds as clients' commands, with no switch of goroutine or thread. The goroutine
// reads only when the loop must not or cannot:
//
//   - A message over maxUngranted is arriving. Allocating and decoding it takes too long for a loop.
//   - The peer does not read its replies, so reading has to wait.
//   - The loop is stalled by a slow command, or there is none.
//
// Only one of the two reads at a time, and "the reader" is whichever does.

// bytesPerRound bounds what an event loop reads from one connection before it turns to others.
const bytesPerRound = 1 << 20

// read calls serveRead until the connection breaks, and closes it. Reading pauses while more than maxBacklog bytes are
// queued for writing.
func (w *endpoint) read(serveRead func(*frameReader) error, maxBacklog int) {
	frames := newFrameReader(w.conn, &w.received, &w.bytesIn)
	var err error
	// onLoop serves what has arrived, and reports whether the loop may keep the connection.
	onLoop := func() bool {
		w.socket.allow(bytesPerRound)
		for !w.assemblies.anyReserved() && !w.exceeds(maxBacklog) {
			if err = serveRead(frames); err != nil {
				return isEmpty(err)
			}
		}
		return false
	}
	for err == nil || isEmpty(err) {
		w.await(maxBacklog)
		if err = serveRead(frames); isEmpty(err) {
			w.lendOrWait(onLoop)
			w.socket.allow(bytesPerRound)
		}
	}
	w.close(err)
	w.assemblies.close()
	if w.socket != nil {
		w.socket.free()
	}
}

// isEmpty reports whether err means that a socket has nothing more to read for now. TLS has then no whole record
// buffered either, so it is safe to wait for the descriptor.
func isEmpty(err error) bool { return errors.Is(err, tlsstream.ErrAgain) }

// lendOrWait returns when the goroutine should read again.
func (w *endpoint) lendOrWait(onLoop func() bool) {
	if watch := w.transport.options.Watch; watch != nil && !w.assemblies.anyReserved() {
		w.lent = true
		watched := watch(w.socket.descriptor(), onLoop)
		w.lent = false
		if watched {
			return
		}
	}
	w.socket.awaitInput()
}

// exceeds reports whether more than n bytes are queued.
func (w *endpoint) exceeds(n int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.backlog() > n
}

// beginCallbacks and endCallbacks enclose the handler or the done functions of one read, so that the messages that
// they cause are written together. An event loop does that for its whole round.
func (w *endpoint) beginCallbacks() {
	w.serving.Store(true)
	if !w.lent {
		w.transport.Hold()
	}
}

func (w *endpoint) endCallbacks() {
	if !w.lent {
		w.transport.Release()
	}
	w.serving.Store(false)
}
