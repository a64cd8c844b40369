package serial

import (
	"bytes"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// An origin without a current replica of a large key reads the pages that it needs from the leader, as if from a disk.
// The leader keeps no state for that: every response has the key's record, and the attempt is void if that has changed.

const (
	// pagedObject is the size above which reading pages is cheaper than a copy.
	pagedObject = 32 << 10
	// A scan reads up to maxReadAhead leaves at once, and many lookups up to lookupReadAhead.
	maxReadAhead, lookupReadAhead = 64, 8
)

// pagesRequest asks for a page of a key's tree, and for up to count-1 neighbors.
type pagesRequest struct {
	key   object.Key
	id    engine.PageID
	count uint8
}

// pages is the response.
type pages struct {
	record []byte
	list   []page
}

type page struct {
	id      engine.PageID
	content []byte
}

func (s *Service) exportPages(q pagesRequest) (_ []byte, err error) {
	var p pages
	p.record, err = s.Store.Export(q.key, q.id, max(1, int(q.count)), func(id engine.PageID, content []byte) {
		p.list = append(p.list, page{id, content})
	})
	return appendPages(nil, p), err
}

func (s *Service) servePages(payload []byte, respond func(response)) error {
	q, err := decode(payload, readPagesRequest)
	if err == nil {
		s.start(func() {
			payload, err := s.exportPages(q)
			respond(response{status: okIf(err == nil), payload: payload})
		})
	}
	return err
}

// pagedKey is a key that an attempt reads from a leader.
type pagedKey struct {
	s      *Service
	leader ring.NodeID
	key    object.Key
	record []byte
	pages  map[engine.PageID][]byte
	ahead  readAhead
	failed bool // a page was not available
}

// add takes a response, and reports whether it is of the same version as the earlier ones.
func (k *pagedKey) add(payload []byte) bool {
	p, err := decode(payload, readPages)
	if k.pages == nil {
		k.record, k.pages = p.record, map[engine.PageID][]byte{}
	}
	if err != nil || !bytes.Equal(p.record, k.record) {
		return false
	}
	for _, page := range p.list {
		k.pages[page.id] = page.content
	}
	return true
}

// read returns a page.
func (k *pagedKey) read(id engine.PageID) ([]byte, error) {
	if content := k.pages[id]; content != nil {
		k.ahead.hits++
		return content, nil
	}
	if k.failed = k.failed || !k.fetch(id); k.failed {
		return nil, errConflict
	}
	return k.pages[id], nil
}

func (k *pagedKey) fetch(id engine.PageID) bool {
	s, had := k.s, len(k.pages)
	payload := appendPagesRequest(nil, pagesRequest{k.key, id, uint8(k.ahead.next())})
	r := await(func(done func(response)) {
		s.call(s.view.Load(), k.leader, kindPages, payload, s.expect(k.leader, nil, time.Now(), done))
	})
	ok := r.status == statusOK && k.add(r.payload) && k.pages[id] != nil
	k.ahead.extra = len(k.pages) - had - 1
	return ok
}

// readAhead decides how many leaves to ask for. The number doubles while most of those that came unasked are used.
type readAhead struct {
	requests, count int
	extra, hits     int // pages since the latest request
}

func (r *readAhead) next() int {
	r.requests++
	switch {
	case r.requests <= lookupReadAhead:
		r.count = 1
	case 2*r.hits >= r.extra:
		r.count = min(2*r.count, maxReadAhead)
	default:
		r.count = max(r.count/2, min(r.requests/lookupReadAhead, lookupReadAhead))
	}
	r.hits = 0
	return r.count
}

// missedPage reports whether the latest run has not had all the pages that it asked for.
func (a *attempt) missedPage() bool {
	return slices.ContainsFunc(a.parts, func(p *part) bool {
		return slices.ContainsFunc(p.paged, func(k *pagedKey) bool { return k.failed })
	})
}
