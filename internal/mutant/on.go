//go:build mutants

package mutant

import (
	"os"
	"sync/atomic"
)

var broken = os.Getenv("KINDRED_MUTANT")

// The mutants are described in off.go.
var (
	AcknowledgesEarly        = broken == "acknowledges-early"
	ReusesForgottenEpochs    = broken == "reuses-forgotten-births"
	KeepsEpochsAfterCrash    = broken == "keeps-births-after-crash"
	AppliesOverGaps          = broken == "applies-over-gaps"
	TreesMissMerges          = broken == "trees-miss-merges"
	LastArrivalWins          = broken == "last-arrival-wins"
	SkipsHintsOfEarlierRuns  = broken == "skips-hints-of-earlier-runs"
	DropsHintsUnconfirmed    = broken == "drops-hints-unconfirmed"
	DropsUncovered           = broken == "drops-uncovered"
	AcceptsOtherRings        = broken == "accepts-other-rings"
	ReapsWhatDiffers         = broken == "reaps-what-differs"
	ReapsUnsynced            = broken == "reaps-unsynced"
	ForgetsBatchLog          = broken == "forgets-bundles"
	SkipsLocks               = broken == "skips-turns"
	RunsInPart               = broken == "runs-in-part"
	TxnsSkipQuorumRead       = broken == "steps-ask-nobody"
	ReapsEarly               = broken == "reaps-early"
	AcceptsFenced            = broken == "takes-overtaken"
	KeepsFenced              = broken == "keeps-overtaken"
	ShowsInDoubt             = broken == "shows-doubtful"
	KeepsFencedHints         = broken == "keeps-overtaken-hints"
	OmitsPiggybackedIDs      = broken == "hides-riders"
	ShowsUnreplicated        = broken == "shows-unshared" || ShowsInDoubt
	ReadsUnreplicated        = broken == "reads-unshared" || ShowsInDoubt
	PreparesPrimariesOnly    = broken == "claims-primaries-only"
	PreparesWithoutResponses = broken == "claims-without-answers"
	LeavesAttempts           = broken == "leaves-attempts"
	RepairsInDoubt           = broken == "repairs-unsettled"
	PublishesAgain           = broken == "publishes-again"
	ReordersLong             = broken == "overtakes-long"
	SubscribesEarly          = broken == "subscribes-early"
	RunsWithLostLocks        = broken == "runs-without-lost-turns"
	CoordinatesAtOnce        = broken == "leads-at-once"
	TakesOverAtOnce          = broken == "takes-over-at-once"
	KeepsCaches              = broken == "keeps-caches"
	ConfirmsWhileLocked      = broken == "confirms-in-turns"
)

var onReach atomic.Pointer[func(Point, uint64)]

// OnReach registers f to be called at every crash point, on the goroutine that reaches it.
func OnReach(f func(p Point, store uint64)) { onReach.Store(&f) }

// Reach reports that a store has reached a crash point.
func Reach(p Point, store uint64) {
	if f := onReach.Load(); f != nil {
		(*f)(p, store)
	}
}

// Breaks reports whether the mutant of that name is enabled.
func Breaks(name string) bool { return broken == name }
