package transaction

import (
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// Some commands in scripts and MULTI query other nodes: KEYS, SCAN, DBSIZE, PUBSUB and the like. A transaction that has
// keys must not wait for them: it holds shards, and may be running on the goroutine that has to read the responses. So
// such a run is discarded and followed by a rehearsal: a run without keys and without effect, on its own goroutine. The
// rehearsal's query results are cached for the runs that follow.

// queriesCluster reports whether a command may wait for other nodes even within a transaction.
func queriesCluster(s *command.Spec) bool { return s.MayWait != nil && !s.OnKeys() && !s.WaitsLong }

// queryCache holds the results of a transaction's queries across its runs.
type queryCache struct {
	kept  map[queryID]queryResult
	bytes int            // approximate size of kept
	times map[string]int // how often the current run has made each query
	open  *query         // the uncached query that ended the last run
}

const (
	// maxCachedBytes limits the size of a queryCache, since a script may query in an endless loop.
	maxCachedBytes = 256 << 20
	// resultOverhead is the overhead of a result, and of each key in it, in bytes.
	resultOverhead = 128
)

var errQueriesTooLarge = errors.New("the script has asked other nodes for more than 256 MB")

// queryID identifies a query by its text and the number of identical ones before it: a script may repeat a query, such
// as RANDOMKEY, and expect a fresh result.
type queryID struct {
	text   string
	before int
}

// query is a request to other nodes. get blocks until they respond.
type query struct {
	queryID
	get func(*Txn) queryResult
}

// queryResult is the reply to a command, or a list of keys.
type queryResult struct {
	reply   []byte
	keys    []object.Key
	partial bool // keys may lack some that only absent nodes have
	err     error
}

// queryCluster runs such a command, and corrects its reply for the transaction's changes. It reports false if the run
// must end.
func (s *Txn) queryCluster(w *resp.Writer, spec *command.Spec, args [][]byte) bool {
	reply, ok := s.fetch(spec, args, w.Proto)
	return ok && s.amend(w, spec, args, reply)
}

// fetch returns the reply of such a command, which does not reflect the transaction's changes.
func (s *Txn) fetch(spec *command.Spec, args [][]byte, proto uint8) (reply []byte, ok bool) {
	if s.followsRequest {
		s.Access.Refuse(errUnbatch) // the command would miss the writes of the earlier requests
		return nil, false
	}
	args = command.CopyOf(args)
	db, mapping := s.session.DB, s.databases
	get := func(s *Txn) queryResult {
		w := resp.Writer{Proto: proto}
		s.session.DB = db
		r := s.request(&w, spec, args)
		r.Databases = mapping
		spec.MayWait(r)
		return queryResult{reply: w.Buf}
	}
	// A standalone node needs no cache, except for RANDOMKEY, which would lead each run to a different key.
	if s.h.Cluster.Standalone() && spec.FullName() != "randomkey" {
		if readsKeyspace(spec) && !s.Access.RequireShards() {
			return nil, false
		}
		return get(s).reply, true
	}
	a, ok := s.cachedQuery(fmt.Sprintf("%d %d %d %q", db, mapping.Stored(db), proto, args), get)
	return a.reply, ok
}

// cachedQuery returns the cached result of a query, or runs the query if this run may block. Otherwise it leaves the
// query open for a rehearsal and reports false.
func (s *Txn) cachedQuery(text string, get func(*Txn) queryResult) (found queryResult, ok bool) {
	a := &s.scripting.queries
	if a.kept == nil {
		a.kept, a.times = map[queryID]queryResult{}, map[string]int{}
	}
	q := query{queryID{text, a.times[text]}, get}
	a.times[text]++
	found, ok = a.kept[q.queryID]
	switch {
	case ok:
		return found, true
	case a.bytes > maxCachedBytes:
		s.Abort(errQueriesTooLarge)
	case len(s.known) == 0 || s.h.Cluster.Standalone():
		return s.runQuery(&q), true
	case a.open == nil:
		a.open = &q
	}
	return queryResult{}, false
}

// runQuery queries the other nodes and caches the result.
func (s *Txn) runQuery(q *query) queryResult {
	got, a := q.get(s), &s.scripting.queries
	a.kept[q.queryID] = got
	a.bytes += resultOverhead + len(q.text) + cap(got.reply)
	for _, key := range got.keys {
		a.bytes += resultOverhead + len(key.Name)
	}
	return got
}

// beginQueries prepares the cache for a run. A rehearsal first runs the open query: it sees only the local store, so it
// might take another branch and never reach that query.
func (s *Txn) beginQueries() {
	a := &s.scripting.queries
	if a.open != nil && len(s.known) == 0 {
		s.runQuery(a.open)
	}
	a.open = nil
	clear(a.times)
}

// FetchOnce calls fetch, which waits for other nodes. In a transaction it does so in a rehearsal, and later runs skip
// the call, which text identifies.
func FetchOnce(r *command.Request, text string, fetch func()) {
	if r.Txn == nil {
		fetch()
		return
	}
	Of(r).cachedQuery(text, func(*Txn) queryResult {
		fetch()
		return queryResult{}
	})
}

// looksUpScripts reports whether a command only looks up scripts by hash.
func looksUpScripts(s *command.Spec) bool {
	return s.FullName() == "script|exists" || s.FullName() == "script|show"
}
