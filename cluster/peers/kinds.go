package peers

// The kinds of requests between nodes, other than those that packages coordinator, antientropy, blocking, pubsub and
// feed define. The numbers are part of the peer protocol.
const (
	// KindManyKeys is the first of the keyspace kinds.
	KindManyKeys = KindScan

	// Keyspace requests name their slots, so that nodes which disagree on who is up neither miss a slot nor count one
	// twice. See package keyspace.

	KindScan   uint8 = 16
	KindCount  uint8 = 17
	KindRandom uint8 = 18
	KindFlush  uint8 = 19

	// KindBootstrap requests the objects of slots that a node gains.
	KindBootstrap uint8 = 20
	// KindRingVersion requests the ring version.
	KindRingVersion uint8 = 21
	// KindRecords carries a node's member records. The reply is the receiver's ring version after merging them, and its
	// own records.
	KindRecords uint8 = 22
	// KindWhere requests a summary of a node's copy of a key. The payload is the database and the name.
	KindWhere uint8 = 24
	// KindLineage carries the lineage that the receiver last reported, and its age, and requests the current one.
	KindLineage uint8 = 25

	// The same keyspace requests, for the hints that a fallback keeps for slots without a reachable primary.

	KindScanHints   uint8 = 26
	KindCountHints  uint8 = 27
	KindRandomHints uint8 = 28
	// ToHints is the offset from a keyspace kind to its counterpart for hints.
	ToHints = KindScanHints - KindScan

	// KindCopies transfers objects that are too large for one message between stores.
	KindCopies uint8 = 29
	// KindDatabases carries one phase of a swap of databases.
	KindDatabases uint8 = 30
	// KindDuplicate notifies a node that a second process with its id was refused, and describes both.
	KindDuplicate uint8 = 31
	// KindRegister carries the register messages of package metadata. Since protocol version 20.
	KindRegister uint8 = 64
	// KindForward carries commands that a node runs on behalf of a user. Since protocol version 20.
	KindForward uint8 = 65
	// KindHandover carries the handover messages of package route. Since protocol version 20.
	KindHandover uint8 = 67
	// KindChangeLog polls a node's change log. See package feed.
	KindChangeLog uint8 = 90
	// KindRegion carries the requests of package region. Since protocol version 23.
	KindRegion uint8 = 91
	// KindEvict asks a coordinator to evict from some slots, and whether it could. Since protocol version 25.
	KindEvict uint8 = 92
	// KindSlowNodes carries the requests of package outlier. Since protocol version 28.
	KindSlowNodes uint8 = 93
	// KindUses tells a coordinator which of its keys transactions use. Since protocol version 32.
	KindUses uint8 = 94
	// KindBarrier carries the requests of package barrier. Since protocol version 34.
	KindBarrier uint8 = 95
)
