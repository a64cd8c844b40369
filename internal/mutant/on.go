//go:build mutants

package mutant

import (
	"os"
	"sync/atomic"
)

var broken = os.Getenv("KINDRED_MUTANT")

// The mutants are described in off.go.
var (
	AcknowledgesEarly       = broken == "acknowledges-early"
	ReusesForgottenEpochs   = broken == "reuses-forgotten-births"
	KeepsEpochsAfterCrash   = broken == "keeps-births-after-crash"
	AppliesOverGaps         = broken == "applies-over-gaps"
	TreesMissMerges         = broken == "trees-miss-merges"
	LastArrivalWins         = broken == "last-arrival-wins"
	SkipsHintsOfEarlierRuns = broken == "skips-hints-of-earlier-runs"
	DropsHintsUnconfirmed   = broken == "drops-hints-unconfirmed"
	DropsUncovered          = broken == "drops-uncovered"
	AcceptsOtherRings       = broken == "accepts-other-rings"
	ReapsWhatDiffers        = broken == "reaps-what-differs"
	ReapsUnsynced           = broken == "reaps-unsynced"
	ForgetsBundles          = broken == "forgets-bundles"
	SkipsTurns              = broken == "skips-turns"
	RunsInPart              = broken == "runs-in-part"
	StepsAskNobody          = broken == "steps-ask-nobody"
	ReapsEarly              = broken == "reaps-early"
	TakesOvertaken          = broken == "takes-overtaken"
	KeepsOvertaken          = broken == "keeps-overtaken"
	ShowsDoubtful           = broken == "shows-doubtful"
	KeepsOvertakenHints     = broken == "keeps-overtaken-hints"
	HidesRiders             = broken == "hides-riders"
	ShowsUnshared           = broken == "shows-unshared" || ShowsDoubtful
	ReadsUnshared           = broken == "reads-unshared" || ShowsDoubtful
	ClaimsPrimariesOnly     = broken == "claims-primaries-only"
	ClaimsWithoutAnswers    = broken == "claims-without-answers"
	LeavesAttempts          = broken == "leaves-attempts"
	RepairsUnsettled        = broken == "repairs-unsettled"
	PublishesAgain          = broken == "publishes-again"
	OvertakesLong           = broken == "overtakes-long"
	SubscribesEarly         = broken == "subscribes-early"
	RunsWithoutLostTurns    = broken == "runs-without-lost-turns"
	LeadsAtOnce             = broken == "leads-at-once"
	TakesOverAtOnce         = broken == "takes-over-at-once"
	KeepsCaches             = broken == "keeps-caches"
	ConfirmsInTurns         = broken == "confirms-in-turns"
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
