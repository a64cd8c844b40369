package demo

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// What clients noticed is counted as it was.
func TestTally(t *testing.T) {
	var c tally
	c.succeeded(5*time.Millisecond, false)
	c.succeeded(3*time.Millisecond, false)
	c.succeeded(time.Second, true)
	for _, r := range []struct{ got, want int64 }{{0, 0}, {7, 7}, {8, 7}, {6, 7}, {0, 7}} {
		c.read(r.got, r.want)
	}
	want := Counts{Commands: 3, Stale: 1, Lost: 1, Longest: 5000, Longer: 1_000_000}
	if all, since := c.now(); all != want || since != want {
		t.Errorf("%+v, %+v", all, since)
	}
	c.begin()
	c.succeeded(time.Millisecond, false)
	if all, since := c.now(); all.Commands != 4 || since != (Counts{Commands: 1, Longest: 1000}) {
		t.Errorf("%+v, %+v", all, since)
	}
}

// A closed fence blocks both directions without losing data: it is delivered when the fence opens.
func TestFence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFence()
		near, far := net.Pipe()
		c := newFencedConn(near, f)
		go func() { _, _ = io.Copy(far, far) }() // an echo
		answered := make(chan string, 2)
		say := func(text string) {
			if _, err := c.Write([]byte(text)); err != nil {
				answered <- err.Error()
				return
			}
			b := make([]byte, len(text))
			_, err := io.ReadFull(c, b)
			if err != nil {
				b = []byte("an error")
			}
			answered <- string(b)
		}
		go say("one")
		if got := <-answered; got != "one" {
			t.Errorf("an open fence lets %q through", got)
		}
		f.set(false)
		f.set(false)
		go say("two")
		time.Sleep(time.Hour) // fake time
		if len(answered) > 0 || f.passes() {
			t.Errorf("a closed fence lets %q through", <-answered)
		}
		f.set(true)
		if got := <-answered; got != "two" {
			t.Errorf("an open fence lets %q through", got)
		}
		f.set(false)
		go say("three")
		synctest.Wait()
		_ = c.Close()
		if got := <-answered; got == "three" {
			t.Error("a closed connection goes on")
		}
		_ = far.Close()
	})
}
