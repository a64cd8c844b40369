package cli

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/server/archive"
)

// lostNode is the error for a node that fails while it is being read.
type lostNode struct {
	node *holder
	why  error
}

func (e lostNode) Error() string { return e.why.Error() }
func (e lostNode) Unwrap() error { return e.why }

// stream iterates over one node's objects or hints in some buckets, in position order.
type stream struct {
	node     *holder
	hints    bool
	buckets  []byte // encoded for BACKUP PAGE
	pages    chan streamPage
	rest     []byte // unread part of the current page
	head     backup.Record
	position backup.Position // of head
	done     bool
}

type streamPage struct {
	records []byte
	err     error
}

// kind returns the stream's argument for BACKUP PAGE.
func (s *stream) kind() string {
	if s.hints {
		return "HINTS"
	}
	return "OBJECTS"
}

// fetch reads all pages, prefetching one.
func (s *stream) fetch(ctx context.Context, from *Server) {
	defer close(s.pages)
	deliver := func(p streamPage) bool {
		select {
		case s.pages <- p:
			return p.err == nil
		case <-ctx.Done():
			return false
		}
	}
	c := &snapshotConn{Server: from, address: s.node.address}
	defer c.close()
	for next := int64(0); ; {
		reply, err := redis.Values(c.do("BACKUP", "PAGE", s.node.snapshot, next, s.kind(), s.buckets))
		var records []byte
		if err == nil {
			_, err = redis.Scan(reply, &next, &records)
		}
		if !deliver(streamPage{records, err}) || next == 0 {
			return
		}
	}
}

// advance moves to the next record.
func (s *stream) advance() (err error) {
	for len(s.rest) == 0 {
		page, ok := <-s.pages
		if !ok {
			s.done = true
			return nil
		}
		if page.err != nil {
			return lostNode{s.node, page.err}
		}
		s.rest = page.records
	}
	if s.head, s.rest, err = backup.Next(s.rest); err != nil {
		return err
	}
	s.position = backup.PositionOf(s.head.Key)
	return nil
}

// found is a record and the stream it came from.
type found struct {
	backup.Record
	*stream
}

// copier copies buckets from nodes to an archive.
type copier struct {
	*Server
	ctx     context.Context
	holders []*holder
	out     *archive.Writer
	conns   map[*holder]*snapshotConn // separate connections, for parts of large objects
}

// open starts the streams for some buckets. A bucket whose replicas are equal is read from one node, chosen by slot to
// spread the load.
func (c *copier) open(ctx context.Context, list []bucketPlan) ([]*stream, error) {
	all := map[*holder]*stream{}
	hints := map[*holder]*stream{}
	add := func(to map[*holder]*stream, node *holder, b backup.Bucket) {
		s := to[node]
		if s == nil {
			s = &stream{node: node, pages: make(chan streamPage, 1)}
			to[node] = s
		}
		s.buckets = binary.BigEndian.AppendUint32(s.buckets, uint32(b))
	}
	for _, w := range list {
		nodes := slices.DeleteFunc(slices.Clone(w.nodes), func(i int) bool { return c.holders[i].lost })
		if w.equal && len(nodes) > 0 {
			nodes = nodes[int(w.bucket.Slot())%len(nodes):][:1]
		}
		for _, i := range nodes {
			add(all, c.holders[i], w.bucket)
		}
		for _, i := range w.hinted {
			if !c.holders[i].lost {
				add(hints, c.holders[i], w.bucket)
			}
		}
	}
	var out []*stream
	for _, s := range all {
		out = append(out, s)
	}
	for _, s := range hints {
		s.hints = true
		out = append(out, s)
	}
	for _, s := range out {
		go s.fetch(ctx, c.Server)
	}
	for _, s := range out {
		if err := s.advance(); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// copy copies buckets, which are in order, and returns how many are complete.
func (c *copier) copy(list []bucketPlan) (done int, err error) {
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	streams, err := c.open(ctx, list)
	if err != nil {
		return 0, err
	}
	for done < len(list) {
		w := &list[done]
		c.out.Begin(w.bucket)
		for {
			all, err := next(streams, w.bucket)
			if err == nil && len(all) == 0 {
				break
			}
			if err == nil {
				err = c.write(all)
			}
			if err != nil {
				c.out.Abandon()
				return done, err
			}
		}
		c.out.End(c.stampOf(w))
		done++
	}
	return done, c.ctx.Err()
}

// stampOf returns a bucket's stamp, or 0 if a lost node had other contents, so that the next backup copies it again.
func (c *copier) stampOf(w *bucketPlan) uint64 {
	lost := func(i int) bool { return c.holders[i].lost }
	unread := slices.ContainsFunc(w.nodes, lost) &&
		(!w.equal || !slices.ContainsFunc(w.nodes, func(i int) bool { return !lost(i) }))
	if unread || slices.ContainsFunc(w.hinted, lost) {
		return 0
	}
	return w.stamp
}

// next takes the records at the next position in a bucket from all streams. It returns none at the bucket's end.
func next(streams []*stream, bucket backup.Bucket) (out []found, err error) {
	first, some := backup.Position(0), false
	for _, s := range streams {
		if !s.done && s.position.Bucket() == bucket && (!some || s.position < first) {
			first, some = s.position, true
		}
	}
	if !some {
		return nil, nil
	}
	for _, s := range streams {
		for !s.done && s.position == first {
			out = append(out, found{s.head, s})
			if err := s.advance(); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

// write writes the objects at one position. Rarely, several keys share a position.
func (c *copier) write(all []found) error {
	slices.SortStableFunc(all, func(a, b found) int {
		if n := int(a.Key.DB) - int(b.Key.DB); n != 0 {
			return n
		}
		return strings.Compare(a.Key.Name, b.Key.Name)
	})
	for len(all) > 0 {
		end := 1
		for end < len(all) && all[end].Key == all[0].Key {
			end++
		}
		if err := c.writeKey(all[:end]); err != nil {
			return err
		}
		all = all[end:]
	}
	return nil
}

// writeKey merges and writes the replicas of one key.
func (c *copier) writeKey(all []found) error {
	all, err := newest(all)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(all, func(f found) bool { return f.Form == backup.Large }) {
		return c.writeParts(all)
	}
	r := all[0].Record
	if len(all) > 1 {
		joined, err := join(all)
		if err != nil {
			return err
		}
		r.Object = object.Append(nil, joined)
		r.Size = len(r.Object)
	}
	return c.out.Add(r)
}

func join(all []found) (joined *object.Object, err error) {
	for _, f := range all {
		o, err := object.Decode(f.Object)
		if err != nil {
			return nil, fmt.Errorf("%s sent no object: %w", f.node.address, err)
		}
		joined = object.Join(joined, o)
	}
	return joined, nil
}

// newest drops the replicas whose context another replica covers.
func newest(all []found) ([]found, error) {
	if len(all) == 1 {
		return all, nil
	}
	contexts := make([]causal.Context, len(all))
	for i, f := range all {
		var err error
		if contexts[i], _, err = causal.DecodeContext(nil, f.Object); err != nil {
			return nil, fmt.Errorf("%s sent no object: %w", f.node.address, err)
		}
	}
	var out []found
	for i := range all {
		covered := false
		for j := range all {
			covered = covered ||
				(i != j && contexts[j].CoversAll(contexts[i]) && (j < i || !contexts[i].CoversAll(contexts[j])))
		}
		if !covered {
			out = append(out, all[i])
		}
	}
	return out, nil
}

// writeParts writes a large object in parts, merging them if the replicas have concurrent writes.
func (c *copier) writeParts(all []found) error {
	for from, more := "", true; more; {
		size, next, piece, err := c.part(all[0], from, "")
		if err != nil {
			return err
		}
		more = next != ""
		r := backup.Record{Form: formOf(from != "", more), Key: all[0].Key, Size: size, Object: piece}
		if len(all) > 1 {
			if r.Object, err = c.joinedPart(all, from, next, size, piece); err != nil {
				return err
			}
			r.Size = len(r.Object)
		}
		if err := c.out.Add(r); err != nil {
			return err
		}
		err = c.pieces(all[0], len(r.Object), r.Size, func(piece []byte) error { return c.out.Rest(r.Key, piece) })
		if err != nil {
			return err
		}
		from = next
	}
	return nil
}

// formOf returns the record form of a part, given whether other parts precede and follow it.
func formOf(before, after bool) backup.Form {
	switch {
	case before && after:
		return backup.More
	case before:
		return backup.Last
	case after:
		return backup.First
	default:
		return backup.Whole
	}
}

// joinedPart merges the replicas' cells between two names. The first replica's part has already been requested.
func (c *copier) joinedPart(all []found, from, end string, size int, piece []byte) ([]byte, error) {
	parts := make([]found, len(all))
	for i, f := range all {
		var err error
		if i > 0 {
			if size, _, piece, err = c.part(f, from, end); err != nil {
				return nil, err
			}
		}
		whole := slices.Clone(piece)
		err = c.pieces(f, len(whole), size, func(p []byte) error { whole = append(whole, p...); return nil })
		if err != nil {
			return nil, err
		}
		parts[i] = f
		parts[i].Object = whole
	}
	joined, err := join(parts)
	if err != nil {
		return nil, err
	}
	return object.Append(nil, joined), nil
}

// part fetches a part of an object. If end is empty, the node chooses where the part ends.
func (c *copier) part(f found, from, end string) (size int, next string, piece []byte, err error) {
	reply, err := redis.Values(c.call(f.node, "BACKUP", "PART", f.node.snapshot, int(f.Key.DB),
		f.Key.Name, f.kind(), from, end))
	if err == nil {
		_, err = redis.Scan(reply, &size, &next, &piece)
	}
	if err != nil {
		return 0, "", nil, lostNode{f.node, err}
	}
	return size, next, piece, nil
}

// pieces fetches the remainder of a part that exceeds one reply.
func (c *copier) pieces(f found, offset, size int, take func([]byte) error) error {
	for offset < size {
		piece, err := redis.Bytes(c.call(f.node, "BACKUP", "PIECE", f.node.snapshot, offset))
		if err != nil {
			return lostNode{f.node, err}
		}
		if err := take(piece); err != nil {
			return err
		}
		offset += len(piece)
	}
	return nil
}

// settings returns the cluster-wide settings, from the first node that responds.
func (c *copier) settings() (all []archive.Setting, err error) {
	var pairs [][]byte
	for _, node := range c.holders {
		if pairs, err = redis.ByteSlices(c.call(node, "BACKUP", "SETTINGS")); err == nil {
			break
		}
	}
	all = []archive.Setting{}
	for i := 0; i+1 < len(pairs); i += 2 {
		all = append(all, archive.Setting{Name: string(pairs[i]), Value: pairs[i+1]})
	}
	return all, err
}

// call runs a command on a node, on a connection separate from the streams.
func (c *copier) call(node *holder, command string, args ...any) (any, error) {
	if c.conns[node] == nil {
		c.conns[node] = &snapshotConn{Server: c.Server, address: node.address}
	}
	return c.conns[node].do(command, args...)
}

func (c *copier) close() {
	for _, conn := range c.conns {
		conn.close()
	}
}
