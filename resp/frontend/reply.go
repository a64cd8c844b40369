package frontend

// ReplyMode says which replies a client wants: CLIENT REPLY.
type ReplyMode uint8

const (
	// ReplyOn sends all replies.
	ReplyOn ReplyMode = iota
	// ReplyOff sends none.
	ReplyOff
	// ReplySkip omits the reply to the next command.
	ReplySkip

	replySkipping // the command whose reply is omitted is running
)

// SetReplies sets the reply mode. The CLIENT REPLY command that calls it must itself send no reply after ReplyOff or
// ReplySkip.
func (s *Session) SetReplies(m ReplyMode) {
	if m == ReplySkip && s.replies == ReplyOff {
		return
	}
	s.replies = m
}

// Replies returns the reply mode that the client requested.
func (s *Session) Replies() ReplyMode {
	if s.replies == replySkipping {
		return ReplySkip
	}
	return s.replies
}

// NextMuted is called once for each command, before it runs, and reports whether its reply is to be dropped.
func (s *Session) NextMuted() bool {
	switch s.replies {
	case ReplyOn:
		return false
	case ReplyOff:
		return true
	case ReplySkip:
		s.replies = replySkipping
		return true
	default:
		s.replies = ReplyOn
		return false
	}
}
