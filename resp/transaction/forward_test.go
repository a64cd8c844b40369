package transaction

import "testing"

// A node that stops may close the connection after it has queued a transaction's commands.
func TestLastReplyOfAForwardedExec(t *testing.T) {
	const queued = "+OK\r\n+OK\r\n+QUEUED\r\n"
	for replies, want := range map[string]string{
		queued + "*1\r\n:1\r\n": "*1\r\n:1\r\n", "-CLUSTERDOWN\r\n": "-CLUSTERDOWN\r\n",
		queued: "", queued + "*1\r\n": "", "+OK\r\n": "", "": "",
	} {
		if got := lastReply([]byte(replies), 3); string(got) != want {
			t.Errorf("%q: %q, want %q", replies, got, want)
		}
	}
}
