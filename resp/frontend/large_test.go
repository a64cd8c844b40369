package frontend

import (
	"bytes"
	"fmt"
	"testing"
	"time"
)

// TestLargeArgumentsThatDoNotCome closes connections in every possible way during a large argument. Other clients must
// still be served, and no connection may be confused with another.
func TestLargeArgumentsThatDoNotCome(t *testing.T) {
	eachDriver(t, nil, func(t *testing.T, h *tester, dial func() *client) {
		part := bytes.Repeat([]byte("0123456789abcdef"), 3<<20/16)
		other := dial()
		const rounds = 80
		for i := range rounds {
			leaver := dial()
			leaver.send("PING\r\n")
			leaver.expect("+PONG\r\n")
			leaver.send("*2\r\n$4\r\nECHO\r\n$%d\r\n", 2*len(part))
			sent := make(chan struct{})
			go func() {
				defer close(sent)
				_, _ = leaver.Write(part) // the server may close the connection first
			}()
			if i%2 == 0 {
				<-sent
			}
			switch i / 2 % 4 {
			case 0:
				_ = leaver.tcp().SetLinger(0)
				leaver.Close()
			case 1:
				time.Sleep(time.Duration(i) * 50 * time.Microsecond) // vary where the close meets the read
				other.send("KILL %s\r\n", leaver.addr())
				other.expect(":1\r\n")
			case 2:
				<-sent
				_ = leaver.tcp().CloseWrite()
				leaver.expectEnd("")
			}
			next := dial()
			next.send("LATER %03d\r\n", i)
			next.expect(fmt.Sprintf("$3\r\n%03d\r\n", i))
			next.Close()
			<-sent
			leaver.Close()
		}
		for range 2 * rounds {
			await(t, h.closed)
		}
	})
}

// TestLargeArgumentsAtOnce sends large arguments on several connections, in bursts that end mid-argument, with small
// commands before and after.
func TestLargeArgumentsAtOnce(t *testing.T) {
	eachDriver(t, nil, func(t *testing.T, _ *tester, dial func() *client) {
		const clients, commands = 4, 5
		done := make(chan struct{})
		for i := range clients {
			c := dial()
			value := bytes.Repeat([]byte{'a' + byte(i)}, 1<<20+i*100_001)
			whole := appendCommand([]byte("PING\r\n"), []byte("ECHO"), value)
			go func() {
				for range commands {
					for _, piece := range split(whole, 777_777) {
						if _, err := c.Write(piece); err != nil {
							return
						}
					}
				}
			}()
			go func() {
				defer func() { done <- struct{}{} }()
				for range commands {
					c.expect(fmt.Sprintf("+PONG\r\n$%d\r\n", len(value)))
					c.expect(string(value))
					c.expect("\r\n")
				}
			}()
		}
		for range clients {
			<-done
		}
	})
}
