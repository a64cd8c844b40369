package frontend

import "testing"

func TestReplyModes(t *testing.T) {
	var s Session
	muted := func() bool { return s.NextMuted() }
	check := func(want ...bool) {
		t.Helper()
		for i, w := range want {
			if got := muted(); got != w {
				t.Errorf("command %d: muted %v", i, got)
			}
		}
	}
	check(false)
	s.SetReplies(ReplySkip)
	check(true, false, false)
	s.SetReplies(ReplyOff)
	check(true, true)
	s.SetReplies(ReplySkip) // of no effect while replies are off
	check(true, true)
	s.SetReplies(ReplyOn)
	check(false)
}
