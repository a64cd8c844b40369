package region

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// Requests between the nodes of one region. A message is a JSON header, and a body of journal records.

type op string

const (
	opClock    op = "clock"    // only what every answer has
	opStatus   op = "status"   // the checkpoint and the directives
	opJournal  op = "journal"  // the journal's records after Since
	opScan     op = "scan"     // a page of the objects or hints that have changed after Since
	opFetch    op = "fetch"    // the objects and hints of the keys in the body
	opDigests  op = "digests"  // sync, and describe the keys in the body
	opMatch    op = "match"    // find a key that Rule would move
	opApply    op = "apply"    // merge the body, which comes from Source
	opCopy     op = "copy"     // copy the key in the body from the node Source
	opSync     op = "sync"     // make all writes durable
	opSave     op = "save"     // save Positions
	opProgress op = "progress" // take note of Links

	opReplicaJournal op = "replica-journal" // as opJournal
)

// question is a request to a node of this region.
type question struct {
	Op op
	// Clock is a time that the node's clock is to pass, so that no journal lags behind the others.
	Clock     causal.Time     `json:",omitzero"`
	Since     causal.Time     `json:",omitzero"`
	From      engine.Cursor   `json:",omitzero"`
	Hints     bool            `json:",omitzero"`
	Source    string          `json:",omitzero"`
	Rule      Rule            `json:",omitzero"`
	Positions positions       `json:",omitzero"`
	Links     map[string]Link `json:",omitzero"`
	body      []byte
}

// answer is a node's response.
type answer struct {
	// Every answer describes the node after it has done the work.
	Clock                      causal.Time
	Journal                    journal.Extent
	Topology, Ring, Generation uint64
	Unreachable                []ring.NodeID `json:",omitzero"`
	// Unsettled means that its store lacks data, or has some that may be rolled back.
	Unsettled bool `json:",omitzero"`

	UpTo       causal.Time     `json:",omitzero"`
	Next       engine.Cursor   `json:",omitzero"`
	Gaps       []int           `json:",omitzero"` // the indexes of the changes that it could not apply
	Full       bool            `json:",omitzero"` // its disk is nearly full
	Digests    []causal.Digest `json:",omitzero"`
	Positions  positions       `json:",omitzero"`
	Name       string          `json:",omitzero"`
	Address    string          `json:",omitzero"`
	NextID     string          `json:",omitzero"`
	Keys       int64           `json:",omitzero"`
	Tombstones int64           `json:",omitzero"`
	body       []byte
}

func encode(header any, body []byte) []byte {
	text, err := json.Marshal(header)
	if err != nil {
		panic(err) // the headers have only numbers and strings
	}
	return append(wire.AppendBytes(make([]byte, 0, binary.MaxVarintLen32+len(text)+len(body)), text), body...)
}

func decode(message []byte, header any) (body []byte, err error) {
	r := wire.NewReader(message)
	err = json.Unmarshal(r.Bytes(), header)
	return r.Rest(), err
}

// slowTimeout bounds the requests that may read or write much. A node that is lost ends them sooner.
const slowTimeout = time.Hour

// ask sends a request to a node of this region, which may be this one.
func (s *Service) ask(node ring.NodeID, q question) (*answer, error) {
	if node == s.o.Peers.Self {
		return s.answer(&q)
	}
	if s.o.Peers.SpeaksOnlyBelow(string(node), transport.VersionRegions) {
		return nil, errors.New("it runs an older version")
	}
	timeout := 5 * s.timeout()
	if q.Op == opCopy || q.Op == opMatch {
		timeout = slowTimeout
	}
	reply, err := s.o.Peers.Request(node, peers.KindRegion, encode(q, q.body), timeout)
	if err != nil {
		return nil, err
	}
	a := &answer{}
	a.body, err = decode(reply, a)
	return a, err
}

// poll is the answers of this region's nodes.
type poll struct {
	table   *ring.Table
	w       int         // the write quorum
	horizon causal.Time // no sound clock is beyond it
	answers map[ring.NodeID]*answer
	missing map[ring.NodeID]error
}

// poll sends a request to all nodes, and waits for those that are reachable.
func (s *Service) poll(q question) *poll {
	return s.pollEach(s.o.Peers.Ring(), func(ring.NodeID) (question, bool) { return q, true })
}

// pollEach is poll with a request of its own, or none, for each node.
func (s *Service) pollEach(table *ring.Table, of func(ring.NodeID) (question, bool)) *poll {
	p := &poll{table: table, w: s.writeQuorum(len(table.Primaries(0)))}
	p.answers, p.missing = map[ring.NodeID]*answer{}, map[ring.NodeID]error{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, node := range table.Nodes() {
		q, ok := of(node.ID)
		if !ok {
			continue
		}
		q.Clock = causal.Time(s.latest.Load())
		all.Go(func() {
			a, err := s.ask(node.ID, q)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				p.missing[node.ID] = err
			} else {
				p.answers[node.ID] = a
			}
		})
	}
	all.Wait()
	p.horizon = causal.TimeAt(s.o.Store.Now().Add(2 * s.o.Store.MaxDrift()).UnixMilli())
	s.latest.Store(uint64(p.clock()))
	return p
}

func (s *Service) writeQuorum(replicas int) int {
	return int(s.o.Peers.Settings().Quorum.Within(replicas).W)
}

// discard counts some nodes as missing.
func (p *poll) discard(why string, unusable func(*answer) bool) *poll {
	for id, a := range p.answers {
		if unusable(a) {
			delete(p.answers, id)
			p.missing[id] = errors.New(why)
		}
	}
	return p
}

// onRing discards the answers of nodes with another ring.
func (p *poll) onRing() *poll {
	return p.discard("it has another ring", func(a *answer) bool { return a.Ring != p.table.Version() })
}

// readable discards the answers of nodes whose stores cannot be relied on under a topology.
func (p *poll) readable(topology uint64) *poll {
	return p.onRing().discard("it is recovering", func(a *answer) bool { return a.Unsettled }).
		discard("it has other settings for regions", func(a *answer) bool { return a.Topology != topology })
}

// coverage returns which writes the stores that have answered hold together.
func (p *poll) coverage() Coverage {
	switch {
	case len(p.answers) == 0 || len(p.missing) >= p.w:
		return Partial
	case len(p.missing) > 0:
		return Acknowledged
	}
	return Complete
}

// require returns an error that names a missing node, unless the answers have a coverage.
func (p *poll) require(c Coverage) error {
	if p.coverage() >= c {
		return nil
	}
	return cmp.Or(p.failure(), errors.New("the cluster has no members yet"))
}

// failure returns the error of the first missing node, or nil.
func (p *poll) failure() error {
	for _, node := range p.table.Nodes() {
		if err := p.missing[node.ID]; err != nil {
			return fmt.Errorf("node %.8s: %w", node.ID, err)
		}
	}
	return nil
}

// ahead counts the nodes whose hybrid clocks have stayed far ahead after a correction of their wall clocks.
func (p *poll) ahead() (nodes int) {
	for _, a := range p.answers {
		if a.Clock > p.horizon {
			nodes++
		}
	}
	return nodes
}

// clock returns a time after all writes that the nodes had when they were asked. It leaves out those that are ahead,
// whose times no watermark would reach, provided that any W stores include one of the others.
func (p *poll) clock() (latest causal.Time) {
	ahead := p.ahead()
	needsAll := len(p.missing)+ahead >= p.w || ahead == len(p.answers)
	for _, a := range p.answers {
		if needsAll || a.Clock <= p.horizon {
			latest = max(latest, a.Clock)
		}
	}
	return latest
}

// addresses returns where the nodes that have answered opStatus accept links.
func (p *poll) addresses() (all []string) {
	for _, a := range p.answers {
		if a.Address != "" {
			all = append(all, a.Address)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// encodeKeys returns a body that lists keys.
func encodeKeys(keys ...object.Key) []byte {
	changes := make([]journal.Change, len(keys))
	for i, key := range keys {
		changes[i].Key = key
	}
	return journal.Append(nil, journal.Record{Changes: changes})
}

// changesOf returns the changes of all records in a body.
func changesOf(body []byte) (changes []journal.Change, err error) {
	records, err := journal.Decode(body)
	for _, r := range records {
		changes = append(changes, r.Changes...)
	}
	return changes, err
}
