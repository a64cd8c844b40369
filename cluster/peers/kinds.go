package peers

// The kinds of requests that nodes send each other, beside those of packages coordinator, antientropy, watch and channels. The numbers are
// part of the protocol.
const (
	// KindManyKeys is the first.
	KindManyKeys = KindScan

	// Those about many keys name the slots, so that nodes which see different peers alive neither miss a slot nor count one twice: see package
	// keyspace.

	KindScan   uint8 = 16
	KindCount  uint8 = 17
	KindRandom uint8 = 18
	KindFlush  uint8 = 19

	// KindFill asks for the objects of slots that a node gains.
	KindFill uint8 = 20
	// KindRingVersion asks for the version of the ring.
	KindRingVersion uint8 = 21
	// KindRecords brings a node's member records. The reply is the version of the ring that the other has with them, and its records.
	KindRecords uint8 = 22
	// KindWhere asks a node what its store holds of a key: the database and the name.
	KindWhere uint8 = 24
	// KindLineage tells a node what it said last of its store, and how long ago, and asks for that of now.
	KindLineage uint8 = 25

	// These ask about the hints that a node keeps of the slots, as a fallback of slots that have no primary left.

	KindScanHints   uint8 = 26
	KindCountHints  uint8 = 27
	KindRandomHints uint8 = 28
	// ToHints leads from a kind about copies to that about hints.
	ToHints = KindScanHints - KindScan

	// KindCopies is that of the requests by which objects that are too large for a message go from store to store.
	KindCopies uint8 = 29
	// KindDatabases is a step of an exchange of databases.
	KindDatabases uint8 = 30
	// KindDuplicate tells a node that a second process with its id was refused, and which two there are.
	KindDuplicate uint8 = 31
	// KindRegister carries the messages of package register. Since protocol version 20.
	KindRegister uint8 = 64
	// KindErrand has a node run commands of a user. Since protocol version 20.
	KindErrand uint8 = 65
	// KindLead carries the messages of package lead. Since protocol version 20.
	KindLead uint8 = 67
	// KindTail polls the change log of a node: see package tail.
	KindTail uint8 = 90
)
