package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

const (
	channelName  = "bench"
	messageBytes = 100
)

// subscriberPool is a set of subscribers that use as little CPU as possible: one goroutine counts the bytes that all of
// them receive.
type subscriberPool struct {
	epoll int
	conns []int
	buf   []byte
	bytes int // received so far
	each  int // bytes per message
}

// newSubscriberPool opens subscribed connections, round-robin over ports.
func newSubscriberPool(ports []int, subscribers int) (*subscriberPool, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	a := &subscriberPool{epoll: epoll, buf: make([]byte, 1<<20)}
	a.each = len(fmt.Sprintf("*3\r\n$7\r\nmessage\r\n$%d\r\n%s\r\n$%d\r\n\r\n",
		len(channelName), channelName, messageBytes)) + messageBytes
	for i := range subscribers {
		if err := a.subscribe(ports[i%len(ports)]); err != nil {
			a.close()
			return nil, err
		}
	}
	return a, nil
}

func (a *subscriberPool) subscribe(port int) error {
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := fmt.Fprintf(conn, "SUBSCRIBE %s\r\n", channelName); err != nil {
		return err
	}
	confirmed := fmt.Sprintf("*3\r\n$9\r\nsubscribe\r\n$%d\r\n%s\r\n:1\r\n", len(channelName), channelName)
	got := make([]byte, len(confirmed))
	if _, err := io.ReadFull(conn, got); err != nil || string(got) != confirmed {
		return fmt.Errorf("SUBSCRIBE: %q %w", got, err)
	}
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		return err
	}
	fd := -1
	var dupErr error
	err = raw.Control(func(from uintptr) { fd, dupErr = unix.Dup(int(from)) })
	if err := errors.Join(err, dupErr); err != nil {
		return err
	}
	a.conns = append(a.conns, fd)
	return unix.EpollCtl(a.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(fd)})
}

// await reads until every subscriber has received the given number of further messages.
func (a *subscriberPool) await(messages int) error {
	want := a.bytes + messages*a.each*len(a.conns)
	events := make([]unix.EpollEvent, 1024)
	for last := time.Now(); a.bytes < want; {
		n, err := unix.EpollWait(a.epoll, events, 100)
		if err != nil && err != unix.EINTR {
			return err
		}
		for _, e := range events[:max(n, 0)] {
			got, err := unix.Read(int(e.Fd), a.buf)
			if err == unix.EINTR || err == unix.EAGAIN {
				continue
			}
			if err != nil || got == 0 {
				return fmt.Errorf("a subscriber was cut off: %w", errors.Join(err, io.ErrUnexpectedEOF))
			}
			a.bytes += got
			last = time.Now()
		}
		if time.Since(last) > 10*time.Second {
			return fmt.Errorf("%d of %d bytes have come, and nothing for 10 seconds", a.bytes, want)
		}
	}
	return nil
}

func (a *subscriberPool) close() {
	for _, fd := range a.conns {
		_ = unix.Close(fd)
	}
	_ = unix.Close(a.epoll)
}
