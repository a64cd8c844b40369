//go:build !mutants

package mutant

// The mutants, all disabled. Each comment describes the bug that the mutant introduces.
const (
	// AcknowledgesEarly: a write is acknowledged when only its coordinator has it.
	AcknowledgesEarly = false
	// ReusesForgottenEpochs: a store writes a key that it has forgotten under its earlier actor epoch.
	ReusesForgottenEpochs = false
	// KeepsEpochsAfterCrash: records from before a crash keep their actor epochs.
	KeepsEpochsAfterCrash = false
	// AppliesOverGaps: a store applies a delta although it misses a change that the delta depends on.
	AppliesOverGaps = false
	// TreesMissMerges: merging another store's write does not update the Merkle tree.
	TreesMissMerges = false
	// LastArrivalWins: of two concurrent objects the later replaces the other.
	LastArrivalWins = false
	// SkipsHintsOfEarlierRuns: hints from before a restart are not delivered.
	SkipsHintsOfEarlierRuns = false
	// DropsHintsUnconfirmed: a hint is deleted when it is sent, whether or not its owner confirms it.
	DropsHintsUnconfirmed = false
	// DropsUncovered: a store drops a slot that it no longer owns before the primaries cover its data.
	DropsUncovered = false
	// AcceptsOtherRings: a store serves requests that were planned with a different ring than its own.
	AcceptsOtherRings = false
	// ReapsWhatDiffers: a tombstone is reaped at once, even while a primary holds something else. It skips the usual
	// delay too, during which anti-entropy would mostly make the primaries equal.
	ReapsWhatDiffers = false
	// ReapsUnsynced: a tombstone is reaped before it is on every primary's disk.
	ReapsUnsynced = false
	// AcceptsFenced: a store accepts the writes of an attempt that a later attempt has fenced.
	AcceptsFenced = false
	// KeepsFenced: a coordinator does not roll back writes that other stores have refused as fenced.
	KeepsFenced = false
	// ShowsInDoubt: keys are readable while a write that another node may have run is in doubt. It implies
	// ShowsUnreplicated and ReadsUnreplicated.
	ShowsInDoubt = false
	// KeepsFencedHints: a fallback keeps the writes of an attempt that a later attempt has fenced.
	KeepsFencedHints = false
	// OmitsPiggybackedIDs: a whole object carries the writes of other commands without their request ids.
	OmitsPiggybackedIDs = false
	// ShowsUnreplicated: a response to another coordinator includes a write that no other store holds.
	ShowsUnreplicated = false
	// ReadsUnreplicated: a reply to a client includes such a write.
	ReadsUnreplicated = false
	// PreparesPrimariesOnly: the coordinator of a retry sends no prepare to fallbacks.
	PreparesPrimariesOnly = false
	// PreparesWithoutResponses: it proceeds although stores that may hold the write have not responded.
	PreparesWithoutResponses = false
	// RepairsInDoubt: read repair sends writes whose request ids are still in doubt.
	RepairsInDoubt = false
	// LeavesAttempts: a client gets the reply of one attempt while a later one may still take effect.
	LeavesAttempts = false
	// ForgetsBatchLog: a node does not replay the batch log of a failed node's transaction.
	ForgetsBatchLog = false
	// SkipsLocks: a coordinator grants every lock at once.
	SkipsLocks = false
	// RunsInPart: a transaction runs although one of its parts was refused.
	RunsInPart = false
	// TxnsSkipQuorumRead: a transaction runs on its node's copy of the keys, without reading R stores.
	TxnsSkipQuorumRead = false
	// ReapsEarly: a tombstone is reaped while older messages may still be in flight.
	ReapsEarly = false
	// PublishesAgain: a message is sent again when a node does not confirm it in time.
	PublishesAgain = false
	// ReordersLong: a node sends later messages while a long message is still in flight.
	ReordersLong = false
	// SubscribesEarly: a subscriber gets its reply before the publishing nodes know of it.
	SubscribesEarly = false
	// RunsWithLostLocks: a transaction continues although the node that granted its lock has failed.
	RunsWithLostLocks = false
	// CoordinatesAtOnce: a node that returns coordinates for each peer as soon as that peer reaches it.
	CoordinatesAtOnce = false
	// TakesOverAtOnce: a node runs commands on a failed coordinator's slots while that one's writes are in flight.
	TakesOverAtOnce = false
	// KeepsCaches: client caches are not invalidated when a node fails.
	KeepsCaches = false
	// ConfirmsWhileLocked: a coordinator confirms follower reads while a transaction holds the lock.
	ConfirmsWhileLocked = false
)

// Reach reports that a store has reached a crash point.
func Reach(Point, uint64) {}

// Breaks reports whether the mutant of that name is enabled. cluster/serial/DESIGN.md lists the rules that they break.
func Breaks(string) bool { return false }
