package redis

import (
	"io"
	"strings"
	"testing"
	"time"
)

func TestANameLikeStreamsDoesNotHideTheKeys(t *testing.T) {
	n := newKeyspace(t)
	n.expect(t, n.session(),
		"xadd secret 1 f v", "1-0", "xgroup create secret g 0", "OK", "xgroup create stream1 g 0 mkstream", "OK",
		"command getkeys xreadgroup count 1 group streams streams streams a b > >", "[a b]",
		"acl setuser u on >p +@all ~stream*", "OK", "auth u p", "OK",
		"xreadgroup noack group g streams streams secret >", "NOPERM No permissions to access a key",
		"xreadgroup count 1 group g streams streams stream1 >", nullArrayText)
}

func TestBroadcastNamesOnlyReadableKeys(t *testing.T) {
	_, ours := talkersBeside(t, newNode(t))
	limited, free, writer := ours.dial(), ours.dial(), ours.dial()
	readUntil(t, writer, "acl setuser u on >p +@all ~own* %W~written*\r\nping", "PONG")
	readUntil(t, limited, "hello 3 auth u p\r\nclient tracking on bcast\r\nping", "PONG")
	readUntil(t, free, "hello 3\r\nclient tracking on bcast\r\nping", "PONG")
	readUntil(t, writer, "set secret 1\r\nmset own{1} 1 secret{1} 1 written{1} 1\r\nping", "PONG")
	readUntil(t, writer, "set own-last 1\r\nping", "PONG")
	got := readUntil(t, limited, "", "own-last")
	if !strings.Contains(got, "own{1}") || strings.Contains(got, "secret") || strings.Contains(got, "written") {
		t.Errorf("the limited user is sent %q", got)
	}
	if got = readUntil(t, free, "", "own-last"); strings.Count(got, "secret") != 2 {
		t.Errorf("the default user is sent %q", got)
	}
}

// Otherwise a subscription would survive the deletion of the user who was allowed to make it.
func TestSubscriptionsEndWithTheirPermission(t *testing.T) {
	for _, c := range []struct{ begin, end string }{
		{"subscribe news", "auth without p"}, {"monitor", "auth without p"}, {"monitor", "acl setuser with -monitor"},
	} {
		_, ours := talkersBeside(t, newNode(t))
		client, sender := ours.dial(), ours.dial()
		readUntil(t, client, "acl setuser with on >p +@all &news\r\nacl setuser without on >p +ping resetchannels\r\n"+
			"hello 3\r\n"+c.begin+"\r\nauth with p\r\nping", "PONG")
		if strings.HasPrefix(c.end, "auth") {
			sender = client
		}
		if _, err := io.WriteString(sender, c.end+"\r\n"); err != nil {
			t.Fatal(err)
		}
		if err := client.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if rest, err := io.ReadAll(client); err != nil {
			t.Errorf("%s, %s: the connection has %q and %v", c.begin, c.end, rest, err)
		}
	}
}
