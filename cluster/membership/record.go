package membership

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/causal"
)

// Record is the gossiped description of a node. Every node computes the ring from the records.
type Record struct {
	ID ring.NodeID `json:"id"`
	// Store is the number of the node's store, which its dots carry.
	Store causal.Node `json:"store"`
	// Host is the name or address that clients and peers reach the node at.
	Host        string `json:"host"`
	Port        uint16 `json:"port"`
	ClusterPort uint16 `json:"clusterPort,omitempty"`
	PeerPort    uint16 `json:"peerPort"`
	GossipPort  uint16 `json:"gossipPort"`
	HTTPPort    uint16 `json:"httpPort,omitempty"`
	// Weight multiplies the node's share of the ring.
	Weight uint16     `json:"weight"`
	Zone   string     `json:"zone,omitempty"`
	State  ring.State `json:"state"`
	// The fields from Change to Follows describe the node's ring change, as in ring.Node. Other nodes may write them,
	// as well as Weight, Zone and State.
	Change     uint64      `json:"change,omitempty"`
	Phase      ring.Phase  `json:"phase,omitempty"`
	NextWeight uint16      `json:"nextWeight,omitempty"`
	NextZone   string      `json:"nextZone,omitempty"`
	Replaces   ring.NodeID `json:"replaces,omitempty"`
	Removal    uint64      `json:"removal,omitempty"`
	Follows    uint64      `json:"follows,omitempty"`
	// Ready is the ring.Table.ChangeID of the change for which the node has done its part: it has bootstrapped, or the
	// new owners cover the data that it hands off.
	Ready uint64 `json:"ready,omitempty"`
	// Incomplete means that the node's store is new and has not been bootstrapped yet. The node itself may be an old
	// member.
	Incomplete bool `json:"lacks,omitempty"`
	// Replicas and Vnodes must be the same on all nodes of a cluster.
	Replicas uint16 `json:"replicas"`
	Vnodes   uint16 `json:"vnodes"`
	// Databases is the number of databases that the node's clients can select, or 0 if unknown.
	Databases uint16 `json:"databases,omitempty"`
	// Version orders the records of one node: the greater is the newer.
	Version uint64 `json:"version"`
	// Software is the version that the node runs.
	Software string `json:"software,omitempty"`
	// Started is when the node's process began, in Unix milliseconds. It and Announced are missing in the records of
	// nodes below transport.VersionClusterAdmin, and in those that such nodes pass on.
	Started   int64     `json:"started,omitempty"`
	Announced Announced `json:"announced,omitzero"`
	// SerialKeys are the node's patterns of serial keys. Nodes below transport.VersionSerial drop them.
	SerialKeys Patterns `json:"serialKeys,omitempty"`
	Flags
}

// Flags are the fields of a Record that earlier versions drop when they pass it on.
type Flags struct {
	// InMemory means that the node's store ends with its process.
	InMemory bool `json:"inMemory,omitempty"`
	// AutoRemoved means that no operator asked for the node's removal, so it joins again when it learns of it.
	AutoRemoved bool `json:"autoRemoved,omitempty"`
	// ReadyStamp is the ring.Table.ChangeStamp of the change that Ready refers to, or 0 if that is unknown.
	ReadyStamp uint64 `json:"readyStamp,omitempty"`
	// PatternsVersion is the Version at which SerialKeys last changed, or 0 if that is unknown.
	PatternsVersion uint64 `json:"patternsVersion,omitempty"`
	// Process is the transport.Transport.Process that goes with Started, or 0 if that is unknown.
	Process uint64 `json:"process,omitempty"`
	// Generation counts the stores of the node that have bootstrapped every acknowledged write of the one before.
	Generation uint64 `json:"generation,omitempty"`
	// Origin is the first of the stores that Generation counts, or 0 if that is Store.
	Origin causal.Node `json:"origin,omitempty"`
	// Lossy means that the node's store may lack acknowledged writes, because too many stores were lost at once.
	Lossy bool `json:"lossy,omitempty"`
}

// OnDisk reports whether the node is known to have a disk. InMemory is the oldest flag, so any other flag shows that it
// has not been dropped.
func (r *Record) OnDisk() bool { return !r.InMemory && r.Flags != Flags{} }

// PeerAddress is where other nodes connect for data.
func (r *Record) PeerAddress() string { return net.JoinHostPort(r.Host, strconv.Itoa(int(r.PeerPort))) }

// GossipAddress is where other nodes gossip.
func (r *Record) GossipAddress() string {
	return net.JoinHostPort(r.Host, strconv.Itoa(int(r.GossipPort)))
}

// Node returns the part of the record that determines the placement.
func (r *Record) Node() ring.Node {
	return ring.Node{
		ID: r.ID, Weight: int(r.Weight), Zone: r.Zone, State: r.State, Change: r.Change, Phase: r.Phase,
		NextWeight: int(r.NextWeight), NextZone: r.NextZone, Replaces: r.Replaces,
		Removal: r.Removal, Follows: r.Follows,
	}
}

// Gone reports whether the node is permanently lost, as in ring.Node.
func (r *Record) Gone() bool {
	node := r.Node()
	return node.Gone()
}

// Advance moves the record's change to a phase. At ring.Done it applies the change and begins a deferred removal, if
// there is one.
func (r *Record) Advance(phase ring.Phase) {
	r.Phase = phase
	if phase != ring.Done {
		return
	}
	switch {
	case r.State == ring.Joining:
		r.State = ring.Member
	case r.State == ring.Leaving:
		r.State = ring.Removed
	case r.State == ring.Removing:
		r.State, r.Ready = ring.Removed, 0
	case r.NextWeight > 0:
		r.Weight, r.Zone, r.NextWeight, r.NextZone = r.NextWeight, r.NextZone, 0, ""
	}
	if r.Removal != 0 && r.State == ring.Member {
		r.State, r.Change, r.Phase, r.Follows = ring.Removing, r.Removal, ring.Filling, r.Change
	}
	r.Removal = 0
}

// IsReady reports whether the node has done its part in the change of a table.
func (r *Record) IsReady(t *ring.Table) bool {
	return r.Ready == t.ChangeID() && (r.ReadyStamp == 0 || r.ReadyStamp == t.ChangeStamp())
}

// ringStep is what a change of a node's place in the ring adds to the version of its record. A node adds 1 at every
// start, and must not thereby undo a change that it has yet to learn of.
const ringStep = 1 << 20

// generationStep is the same for a new generation, which must not be undone by the starts of an earlier store.
const generationStep = 1 << 10

// versionAfter returns the version with which r replaces the node's previous record.
func (r *Record) versionAfter(previous *Record) uint64 {
	switch {
	case r.Node() != previous.Node():
		return previous.Version + ringStep
	case r.Generation != previous.Generation:
		return previous.Version + generationStep
	}
	return previous.Version + 1
}

// notePatterns sets PatternsVersion in a node's own record, which has its new Version.
func (r *Record) notePatterns(previous *Record) {
	r.PatternsVersion = previous.PatternsVersion
	if r.SerialKeys != previous.SerialKeys || r.PatternsVersion == 0 {
		r.PatternsVersion = r.Version
	}
}

// Left reports whether the node left gracefully, having handed off all its data.
func (r *Record) Left() bool { return r.State == ring.Removed && r.Ready != 0 }

// adopt copies the fields that other nodes may write from a newer record of the same node.
func (r *Record) adopt(o *Record) {
	r.Version, r.State, r.Weight, r.Zone = o.Version, o.State, o.Weight, o.Zone
	r.Change, r.Phase, r.NextWeight, r.NextZone, r.Replaces = o.Change, o.Phase, o.NextWeight, o.NextZone, o.Replaces
	r.Removal, r.Follows, r.AutoRemoved = o.Removal, o.Follows, o.AutoRemoved
	if r.Store == o.Store && o.State == ring.Member { // a founding member that still has the same store
		r.Incomplete = r.Incomplete && o.Incomplete
	}
	if r.origin() == o.origin() {
		r.Generation = max(r.Generation, o.Generation)
	} else if r.Incomplete && r.Store != o.Store {
		r.Origin, r.Generation = o.origin(), o.Generation
	}
	r.Lossy = r.Lossy || (r.Store == o.Store && o.Lossy)
}

func (r *Record) origin() causal.Node { return cmp.Or(r.Origin, r.Store) }

// ErrSuperseded is returned if another store has taken the place of this node's.
var ErrSuperseded = errors.New("this node has run on another store since it last used this one")

// supersededBy reports whether o shows that the node of r has since bootstrapped another store. Tombstones have then
// been reaped without r's, which would bring deleted keys back. A store that has founded a cluster anew has another
// origin, and its successors have none of r's writes.
func (r *Record) supersededBy(o Record) bool {
	return o.ID == r.ID && o.Store != r.Store && o.Generation > r.Generation && o.origin() == r.origin() &&
		!r.Incomplete && o.State != ring.Removed
}

// newer reports whether r replaces o. Two rules take precedence over versions. Removal is final. Joining loses to
// every other state, because a member that restarts with an empty store believes that it is joining. Different records
// with the same version, which arise only from faults, are ordered by content so that all nodes converge.
func (r *Record) newer(o *Record) bool {
	if removed := r.State == ring.Removed; removed != (o.State == ring.Removed) {
		return removed
	}
	if joining := r.State == ring.Joining; joining != (o.State == ring.Joining) {
		return !joining
	}
	if r.Version != o.Version {
		return r.Version > o.Version
	}
	if *r == *o {
		return false
	}
	if complete := r.Started != 0; complete != (o.Started != 0) {
		return complete
	}
	if r.SerialKeys != o.SerialKeys {
		return r.SerialKeys > o.SerialKeys
	}
	return bytes.Compare(content(*r), content(*o)) > 0
}

// content encodes a record for comparison. The flags come last, so that versions without them agree on the order.
func content(r Record) []byte {
	flags := r.Flags
	r.Flags = Flags{}
	b, _ := json.Marshal(r)
	return fmt.Append(b, flags) // true sorts after false
}

// Records holds the newest record of each node. The newest wins a merge, so the order of updates does not matter.
type Records map[ring.NodeID]Record

// Merge adopts the newer records and reports whether there were any.
func (s Records) Merge(updates []Record) (changed bool) {
	for _, r := range updates {
		if have, ok := s[r.ID]; !ok || r.newer(&have) {
			s[r.ID] = r
			changed = true
		}
	}
	return changed
}

// List returns the records sorted by id.
func (s Records) List() []Record {
	out := make([]Record, 0, len(s))
	for _, id := range slices.Sorted(maps.Keys(s)) {
		out = append(out, s[id])
	}
	return out
}

// Limits on decoded input.
const (
	maxRecords = 10_000
	maxEncoded = 16 << 20
	maxText    = 255
)

// ErrRecords is returned for malformed records.
var ErrRecords = errors.New("malformed member records")

// encoded is the wire and disk format of records. Fields added by later versions are ignored.
type encoded struct {
	Format  int     `json:"format"`
	Records limited `json:"records"`
	// Cluster is the cluster id of the node that encoded this.
	Cluster ClusterID `json:"cluster,omitempty"`
	// Databases is present once any databases have been swapped.
	Databases *Databases `json:"databases,omitempty"`
	// Seeds are the sender's, in a push/pull.
	Seeds seedSet `json:"seeds,omitempty"`
	// Summary may come instead of records, in a push/pull.
	Summary *summary `json:"summary,omitempty"`
}

// limited is a list of at most maxRecords records. A decoded empty record is about fifty times larger than its JSON, so
// the limit is enforced during decoding.
type limited []Record

// UnmarshalJSON decodes a list up to its limit.
func (l *limited) UnmarshalJSON(b []byte) error {
	if string(b) == "null" {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(b))
	if start, err := d.Token(); err != nil || start != json.Delim('[') {
		return fmt.Errorf("%w: no list", ErrRecords)
	}
	*l = limited{}
	for d.More() {
		if len(*l) == maxRecords {
			return fmt.Errorf("%w: more than %d", ErrRecords, maxRecords)
		}
		var r Record
		if err := d.Decode(&r); err != nil {
			return err
		}
		*l = append(*l, r)
	}
	return nil
}

const format = 1

// Encode encodes records.
func Encode(records []Record) []byte { return encode(0, records, Databases{}) }

func encode(cluster ClusterID, records []Record, databases Databases) []byte {
	return newEncoded(cluster, records, databases).bytes()
}

func newEncoded(cluster ClusterID, records []Record, databases Databases) *encoded {
	e := &encoded{Format: format, Cluster: cluster, Records: records}
	if databases.Version > 0 {
		e.Databases = &databases
	}
	return e
}

func (e *encoded) bytes() []byte {
	b, err := json.Marshal(e)
	if err != nil {
		panic("membership: a record that cannot be encoded: " + err.Error())
	}
	return b
}

// Decode decodes records and checks each.
func Decode(b []byte) ([]Record, error) {
	e, err := decode(b)
	return e.Records, err
}

func decode(b []byte) (e encoded, err error) {
	if len(b) > maxEncoded {
		return encoded{}, fmt.Errorf("%w: %d bytes", ErrRecords, len(b))
	}
	if err := json.Unmarshal(b, &e); err != nil {
		return encoded{}, fmt.Errorf("%w: %w", ErrRecords, err)
	}
	if e.Format != format {
		return encoded{}, fmt.Errorf("%w: format %d", ErrRecords, e.Format)
	}
	for i := range e.Records {
		if err := e.Records[i].validate(); err != nil {
			return encoded{}, err
		}
	}
	if e.Databases != nil {
		if err := e.Databases.Validate(); err != nil {
			return encoded{}, err
		}
	}
	return e, nil
}

func (r *Record) validate() error {
	if _, err := ring.ParseNodeID(string(r.ID)); err != nil {
		return fmt.Errorf("%w: %w", ErrRecords, err)
	}
	if r.Host == "" || len(r.Host) > maxText || len(r.Software) > maxText || r.Announced.longestText() > maxText {
		return fmt.Errorf("%w: node %s: a text is missing or too long", ErrRecords, r.ID)
	}
	if _, err := ring.ParseNodeID(string(r.Replaces)); r.Replaces != "" && (err != nil || r.Replaces == r.ID) {
		return fmt.Errorf("%w: node %s: it replaces %q", ErrRecords, r.ID, r.Replaces)
	}
	if err := cmp.Or(ring.CheckZone(r.Zone), ring.CheckZone(r.NextZone)); err != nil {
		return fmt.Errorf("%w: node %s: %w", ErrRecords, r.ID, err)
	}
	if r.State > ring.Removing || r.Phase > ring.Done {
		return fmt.Errorf("%w: node %s: a value is out of range", ErrRecords, r.ID)
	}
	if r.Weight == 0 || r.Replicas == 0 || r.Vnodes == 0 || r.PeerPort == 0 || r.GossipPort == 0 {
		return fmt.Errorf("%w: node %s: a value is out of range", ErrRecords, r.ID)
	}
	return nil
}
