package ring

// TallyState is the outcome of a tally so far.
type TallyState uint8

const (
	// TallyOpen means that more responses are needed and may still arrive.
	TallyOpen TallyState = iota
	// TallyMet means that enough replicas have succeeded.
	TallyMet
	// TallyMissed means that too many replicas have failed.
	TallyMissed
)

// Tally counts the responses to a request sent to several replicas.
type Tally struct {
	need    int // successes still needed
	waiting int // outstanding requests
}

// NewTally returns a tally that requires need successes out of sent requests.
func NewTally(need, sent int) Tally { return Tally{need: need, waiting: sent} }

// Asked counts an additional request.
func (t *Tally) Asked() { t.waiting++ }

// Spare returns by how many the outstanding requests exceed the successes that are needed.
func (t *Tally) Spare() int { return t.waiting - t.need }

// Yes counts a success.
func (t *Tally) Yes() TallyState {
	t.need--
	t.waiting--
	return t.State()
}

// No counts a rejection, a failure or a timeout.
func (t *Tally) No() TallyState {
	t.waiting--
	return t.State()
}

// Count calls Yes or No.
func (t *Tally) Count(yes bool) TallyState {
	if yes {
		return t.Yes()
	}
	return t.No()
}

// State returns the outcome so far.
func (t *Tally) State() TallyState {
	switch {
	case t.need <= 0:
		return TallyMet
	case t.need > t.waiting:
		return TallyMissed
	default:
		return TallyOpen
	}
}
