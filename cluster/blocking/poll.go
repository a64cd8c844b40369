package blocking

// In a partial partition a coordinator may miss a key's writes, or be unable to send its offers, while it still gets
// notices. It says so in its reply, and each renewal then makes the queues attempt without an offer.

// partitioned is that reply. Any other is empty.
var partitioned = []byte{1}

func (s *Service) watchReply() []byte {
	if s.isPartitioned.Load() {
		return partitioned
	}
	return nil
}

// maxPolls bounds the attempts for one message. Renewals list the queues in random order, so all get their turn.
const maxPolls = 500

// poll has the queues of some notices attempt: one waiter first, and all if that one is served.
func (s *Service) poll(notices []notice) {
	for i, left := 0, int64(maxPolls); i < len(notices) && left > 0; i++ {
		key := notices[i].key
		left -= notices[i].attemptsOfPoll()
		s.offered(key, 1, func(r offerResult) {
			if r.took > 0 && !key.shared() {
				s.offered(key, unlimited, func(offerResult) {})
			}
		})
	}
}

func (n notice) attemptsOfPoll() (attempts int64) {
	if !n.key.shared() {
		return 1
	}
	for _, g := range n.groups {
		attempts += g.clients
	}
	return attempts
}
