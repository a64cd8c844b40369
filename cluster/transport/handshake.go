package transport

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"net"
	"time"
)

// The handshake. Each message has a type, a length and a body of at most maxMessage bytes; see hello.go.
//
//	dialer → acceptor   hello      versions, cluster and its id, own id, id of the node it means to reach, own clock, nonce
//	acceptor → dialer   challenge  version chosen, versions, own id, own clock, nonce
//	dialer → acceptor   proof      HMAC-SHA256(secret, "…dialer…", hello, challenge)
//	acceptor → dialer   proof      HMAC-SHA256(secret, "…acceptor…", hello, challenge)
//
// or, instead of its message, either end's refusal with a reason; duplicate.go has a refusal that proves its sender. Both proofs
// cover both nonces, so neither can be replayed, and all that was agreed on, so none of it can be changed on the way. They differ in their label, so an
// acceptor that sends a dialer's proof back proves nothing; and the names of both nodes are in them, so a proof meant for
// one node is worth nothing at another. The dialer proves first: a stranger that knows no secret gets nothing that it
// could test guesses on.
const (
	dialerLabel   = "kindred peer handshake: dialer"
	acceptorLabel = "kindred peer handshake: acceptor"
)

// Protocol versions that this build speaks. Whatever changes what either end sends makes another one.
const (
	minVersion uint8 = 4
	maxVersion       = VersionClusterAdmin
)

const (
	// Version20 is the first released version after 4. It adds request ids, transactions, forwarded requests, follower
	// reads, string patches, shared settings, Pub/Sub, change feeds, coordinator handover and TLS between peers.
	Version20 uint8 = 20
	// VersionClusterAdmin adds cluster-wide client and script administration, and the commands of Redis 8.
	VersionClusterAdmin uint8 = 21
)

// unreleased reports whether a version is one of 5 to 19, which only development builds spoke.
func unreleased(version uint8) bool { return version > minVersion && version < Version20 }

// handshaker authenticates connections in the name of a node.
type handshaker struct {
	id, cluster string
	secret      []byte
	timeout     time.Duration
	walls       *wallClocks
	clusterID   func() uint64
	fits        func(uint64) bool
	process     uint64
	port        uint16 // where this node accepts peers
	least       uint8  // the earliest protocol version that peers may speak
	// duplicate says of another process than that to which a peer's connections lead, and that still answers, which the two are; empty
	// when there is none. nil: there is none.
	duplicate func(id string, process uint64, at string) string
}

func (t *Transport) handshaker() handshaker {
	o := &t.options
	return handshaker{
		id: o.ID, cluster: o.Cluster, secret: o.Secret, timeout: o.HandshakeTimeout, walls: t.walls,
		clusterID: o.ClusterID, fits: o.Fits, process: t.process, port: portOf(t.listener.Addr()), duplicate: t.duplicate, least: t.least(),
	}
}

// least is the earliest version that peers may speak: those whose certificates are checked have to show one.
func (t *Transport) least() uint8 {
	if _, trusted := t.certificate(); trusted != nil {
		return Version20
	}
	return minVersion
}

// dial authenticates a connection to the node with this id. The stopwatch starts when the challenge has come.
func (h handshaker) dial(conn net.Conn, id string) (to answerer, clock stopwatch, err error) {
	if len(h.secret) == 0 && !onLoopback(conn) {
		return to, clock, refusal{reason: reasonLoopback}
	}
	conn.SetDeadline(time.Now().Add(h.timeout))
	hello := hello{
		min: h.least, max: maxVersion, cluster: h.cluster, from: h.id, to: id, clusterID: h.clusterID(), process: h.process, port: h.port,
		wall: h.walls.millis(), nonce: newNonce(),
	}
	sent := hello.encode()
	if err := writeMessage(conn, messageHello, sent); err != nil {
		return to, clock, err
	}
	received, err := readMessage(conn, messageChallenge)
	if err != nil {
		return to, clock, err
	}
	clock = stopwatch{start: time.Now()}
	challenge, err := parseChallenge(received)
	if err != nil {
		return to, clock, err
	}
	if unreleased(challenge.version) {
		return to, clock, refuseUnreleased(conn, challenge.version)
	}
	if reason := h.checkChallenge(hello, challenge); reason != 0 {
		return to, clock, refuse(conn, reason)
	}
	if err := h.walls.check(id, challenge.wall); err != nil {
		refuse(conn, reasonClock)
		return to, clock, err
	}
	if err := writeMessage(conn, messageProof, h.proof(dialerLabel, sent, received)); err != nil {
		return to, clock, err
	}
	proof, err := readMessage(conn, messageProof)
	if err != nil {
		return to, clock, h.verifyDuplicate(err, sent, received)
	}
	if !hmac.Equal(proof, h.proof(acceptorLabel, sent, received)) {
		return to, clock, refusal{reason: reasonSecret}
	}
	if two := h.duplicates(id, challenge.process, conn.RemoteAddr().String()); two != "" {
		return to, clock, refusal{reason: reasonDuplicate, detail: two}
	}
	return answerer{process: challenge.process, version: challenge.version}, clock, conn.SetDeadline(time.Time{})
}

// answerer is what a dialer learns of the process that it has reached.
type answerer struct {
	process uint64
	version uint8 // of the protocol that both speak
}

func (h handshaker) checkChallenge(sent hello, c challenge) reason {
	switch {
	case c.version < sent.min || c.version > sent.max:
		return reasonVersion
	case c.id != sent.to:
		return reasonNode
	}
	return 0
}

// accept authenticates an accepted connection and returns the peer that dialed, as far as it came to be known when there is an error. The
// stopwatch starts before the challenge is sent.
func (h handshaker) accept(conn net.Conn) (from caller, clock stopwatch, err error) {
	if len(h.secret) == 0 && !onLoopback(conn) {
		return from, clock, refusal{reason: reasonLoopback}
	}
	conn.SetDeadline(time.Now().Add(h.timeout))
	received, err := readMessage(conn, messageHello)
	if err != nil {
		return from, clock, err
	}
	hello, err := parseHello(received)
	from = caller{id: hello.from, process: hello.process, address: addressOf(conn, hello.port), version: min(maxVersion, hello.max)}
	var r refusal
	if errors.As(err, &r) {
		return from, clock, refuse(conn, r.reason)
	}
	if err != nil {
		return from, clock, err
	}
	if unreleased(from.version) {
		return from, clock, refuseUnreleased(conn, from.version)
	}
	if reason := h.checkHello(hello); reason != 0 {
		return from, clock, refuse(conn, reason)
	}
	if err := h.walls.check(hello.from, hello.wall); err != nil {
		refuse(conn, reasonClock)
		return from, clock, err
	}
	challenge := challenge{version: min(maxVersion, hello.max), min: h.least, max: maxVersion, id: h.id, process: h.process, wall: h.walls.millis(), nonce: newNonce()}
	sent := challenge.encode()
	clock = stopwatch{start: time.Now()}
	if err := writeMessage(conn, messageChallenge, sent); err != nil {
		return from, clock, err
	}
	proof, err := readMessage(conn, messageProof)
	if err != nil {
		return from, clock, h.verifyDuplicate(err, received, sent)
	}
	if !hmac.Equal(proof, h.proof(dialerLabel, received, sent)) {
		return from, clock, refuse(conn, reasonSecret)
	}
	if two := h.duplicates(from.id, from.process, from.address); two != "" {
		return from, clock, h.refuseDuplicate(conn, two, received, sent)
	}
	if err := writeMessage(conn, messageProof, h.proof(acceptorLabel, received, sent)); err != nil {
		return from, clock, err
	}
	return from, clock, conn.SetDeadline(time.Time{})
}

func (h handshaker) checkHello(m hello) reason {
	switch {
	case m.max < h.least:
		return reasonVersion
	case m.cluster != h.cluster:
		return reasonCluster
	case m.to != h.id:
		return reasonNode
	case m.from == h.id:
		return reasonSelf
	case !h.fits(m.clusterID):
		return reasonClusterID
	}
	return 0
}

// proof is what only a node that knows the secret can compute from the two messages of a handshake. Each part goes in
// with its length, so that no two handshakes have the same input.
func (h handshaker) proof(label string, hello, challenge []byte) []byte {
	mac := hmac.New(sha256.New, h.secret)
	for _, part := range [][]byte{[]byte(label), hello, challenge} {
		mac.Write(binary.LittleEndian.AppendUint32(nil, uint32(len(part))))
		mac.Write(part)
	}
	return mac.Sum(nil)
}

func newNonce() (n [nonceSize]byte) {
	rand.Read(n[:]) // never fails
	return n
}
