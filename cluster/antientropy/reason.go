package antientropy

// Reason is why a tombstone is not reaped yet.
type Reason uint8

const (
	// HeldDown means that a node is unreachable. It may still hold the deleted data.
	HeldDown Reason = iota
	// HeldChanging means that the ring is changing, or differs between nodes.
	HeldChanging
	// HeldYoung means that messages from before the deletion may still be in flight.
	HeldYoung
	// HeldDiffers means that a replica holds another version or nothing, and needs repair first. It also counts
	// the tombstones that are cleaned first: see Options.Clean.
	HeldDiffers
	// HeldHints means that a node holds a hint of the key, or other unapplied writes (see Options.Hints).
	HeldHints
	reasons
)

// String is the reason in a word.
func (r Reason) String() string {
	return [...]string{"away", "changing", "young", "differs", "hints"}[r]
}

// Reasons are all reasons, in order.
func Reasons() []Reason { return []Reason{HeldDown, HeldChanging, HeldYoung, HeldDiffers, HeldHints} }

// Rule names a condition of reaping. Tests leave one out to show what it is for.
type Rule uint8

const (
	// RuleSame requires that all primaries hold the same tombstone.
	RuleSame Rule = 1 << iota
	// RuleSynced requires that it is on disk on each of them.
	RuleSynced
	// RuleLate requires that no earlier message can still arrive.
	RuleLate
)
