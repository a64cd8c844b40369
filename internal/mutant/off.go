//go:build !mutants

package mutant

// The rules, none of them broken.
const (
	// AcknowledgesEarly: a write is acknowledged when its coordinator alone has it.
	AcknowledgesEarly = false
	// ReusesForgottenBirths: a store writes a key that it has forgotten under the birth it had before.
	ReusesForgottenBirths = false
	// KeepsBirthsAfterCrash: rows from before an unclean stop are written on under their births.
	KeepsBirthsAfterCrash = false
	// AppliesOverGaps: a delta is applied by a store that has not seen what it builds on.
	AppliesOverGaps = false
	// TreesMissMerges: a merge of what others wrote does not show in the tree.
	TreesMissMerges = false
	// LastArrivalWins: of two concurrent objects the later replaces the other.
	LastArrivalWins = false
	// SkipsHintsOfEarlierRuns: hints that were kept before a restart are not replayed.
	SkipsHintsOfEarlierRuns = false
	// DropsHintsUnconfirmed: a hint goes when it is sent, whether or not its owner has confirmed it.
	DropsHintsUnconfirmed = false
	// DropsUncovered: a store drops its copy of a slot that it is no longer to hold before the primaries cover it.
	DropsUncovered = false
	// AcceptsOtherRings: a store confirms and answers what was planned by another ring than it has.
	AcceptsOtherRings = false
	// ReapsWhatDiffers: a tombstone goes at once, also while a primary holds something else. If it waited as it should,
	// anti-entropy would most often have made the primaries equal.
	ReapsWhatDiffers = false
	// ReapsUnsynced: a tombstone goes while it is not on every primary's disk.
	ReapsUnsynced = false
	// TakesOvertaken: a store takes the changes of an attempt although it has promised a later one not to.
	TakesOvertaken = false
	// KeepsOvertaken: a coordinator keeps the changes that other stores have refused for a later attempt.
	KeepsOvertaken = false
	// ShowsDoubtful: keys of commands that another node may have run are shown before that is settled. It includes ShowsUnshared and ReadsUnshared.
	ShowsDoubtful = false
	// KeepsOvertakenHints: a fallback keeps the changes of an attempt although it has promised a later one not to.
	KeepsOvertakenHints = false
	// HidesRiders: a whole object brings the changes of other commands without their marks.
	HidesRiders = false
	// ShowsUnshared: another coordinator is answered with a change that no other store holds.
	ShowsUnshared = false
	// ReadsUnshared: so is a client.
	ReadsUnshared = false
	// ClaimsPrimariesOnly: the coordinator of a further attempt does not ask fallbacks.
	ClaimsPrimariesOnly = false
	// ClaimsWithoutAnswers: it goes on although stores that may hold the effect have not answered.
	ClaimsWithoutAnswers = false
	// RepairsUnsettled: read repair sends the effects of marked commands that are not settled.
	RepairsUnsettled = false
	// LeavesAttempts: a client gets the reply of an attempt while a later one may still take effect.
	LeavesAttempts = false
	// ForgetsBundles: a node that has the changes of a lost node's step does not bring them.
	ForgetsBundles = false
	// SkipsTurns: a coordinator lets every step have its turn at once.
	SkipsTurns = false
	// RunsInPart: a step runs although one of its parts was refused.
	RunsInPart = false
	// StepsAskNobody: a step runs on what its node has of the keys, and R stores are not asked.
	StepsAskNobody = false
	// ReapsEarly: a tombstone goes while messages from before it may be under way.
	ReapsEarly = false
	// PublishesAgain: a message is sent again when a node does not confirm it in time.
	PublishesAgain = false
	// OvertakesLong: a node sends messages behind a long message that is under way.
	OvertakesLong = false
	// SubscribesEarly: a subscriber has its reply before the nodes that publish know of it.
	SubscribesEarly = false
	// RunsWithoutLostTurns: a step goes on though the node was lost that let it have its turn.
	RunsWithoutLostTurns = false
	// LeadsAtOnce: a node that comes back coordinates for each other node as soon as that reaches it.
	LeadsAtOnce = false
	// TakesOverAtOnce: a node runs commands on the slots of a lost coordinator while what that has begun is under way.
	TakesOverAtOnce = false
	// KeepsCaches: clients are not told to forget what they have read when a node is lost.
	KeepsCaches = false
	// ConfirmsInTurns: a coordinator confirms near reads while a step has its turn.
	ConfirmsInTurns = false
)

// Reach marks a point.
func Reach(Point, uint64) {}
