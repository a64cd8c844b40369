package disk

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// OpenLog replays the log from a position, and opens it for appending. It must be called once, within the load function
// of Open. from is 0 for a new store, and otherwise a result of End that preceded a Sync or an Ingest's Commit.
//
// replay receives one or more whole entries at a time, valid during the call. They are already durable, so replay may
// commit an Ingest. OpenLog returns ErrBroken if entries that are known to have been synced are damaged or missing.
func (d *Disk) OpenLog(from Position, replay func(entries []byte) error) (*Log, error) {
	r := &recovery{disk: d, from: from, synced: from, replay: replay}
	if err := r.run(); err != nil {
		return nil, fmt.Errorf("recover the log: %w", err)
	}
	l := &Log{
		disk: d, recovered: r.end, recorded: r.end, segmentBytes: segmentBytesFor(d.Headroom()),
		salts:   rand.New(rand.NewPCG(d.options.Random.Uint64(), d.options.Random.Uint64())),
		syncDue: make(chan struct{}, 1), maintenanceDue: make(chan struct{}, 1), lost: make(chan struct{}, 1),
	}
	l.policy.Store(int32(d.options.Sync))
	l.buffer.end.Store(uint64(r.end))
	l.written.Store(uint64(r.end))
	l.synced.Store(uint64(r.end))
	l.truncated.Store(uint64(from))
	number := uint64(1)
	for _, s := range r.segments {
		l.fileBytes.Add(s.size)
		number = s.number + 1
	}
	active, err := l.createSegment(number, true)
	if err != nil {
		return nil, d.outcome(err)
	}
	l.segments = append(r.segments, active)
	d.log.Store(l)
	if err := d.outcome(l.maintain()); err != nil {
		return nil, err
	}
	d.running.Go(l.syncLoop)
	d.running.Go(l.maintenanceLoop)
	return l, nil
}

// recovery replays the longest run of frames in which each starts where the previous one ends.
type recovery struct {
	disk   *Disk
	from   Position
	replay func(entries []byte) error

	segments []*segment // those that belong to the run
	stale    []uint64   // the numbers of all later segments
	end      Position   // of the run so far
	synced   Position   // the log is known to have been durable up to here
}

func (r *recovery) run() error {
	numbers, err := r.listSegments()
	if err != nil || len(numbers) == 0 && r.from == 0 {
		return err
	}
	// A killed process may have left the name of its last segment unsynced.
	if err := syncDir(r.disk.guarded, r.disk.options.Dir); err != nil {
		return err
	}
	first, err := r.findStart(numbers)
	if err != nil {
		return err
	}
	for i, number := range numbers[first:] {
		if want := numbers[first] + uint64(i); number != want {
			return fmt.Errorf("%w: %s is missing", ErrBroken, segmentName(want))
		}
		if err := r.read(number, func(s *segmentReader) error { return r.replaySegment(number, s) }); err != nil {
			return err
		}
	}
	if r.end < r.synced {
		return fmt.Errorf("%w: it is intact up to position %d, but was synced up to %d", ErrBroken, r.end, r.synced)
	}
	return r.remove(slices.Concat(numbers[:first], r.stale))
}

func (r *recovery) listSegments() (numbers []uint64, err error) {
	names, err := r.disk.options.FS.List(r.disk.options.Dir)
	for _, name := range names {
		if number, ok := parseSegmentName(name); ok {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

// findStart returns the index of the last segment that starts at or before r.from, and sets r.end to its start.
func (r *recovery) findStart(numbers []uint64) (int, error) {
	for i, number := range slices.Backward(numbers) {
		found := false
		err := r.read(number, func(s *segmentReader) error {
			h, ok, err := s.peek()
			found, r.end = ok && h.start <= r.from, h.start
			return err
		})
		if found || err != nil {
			return i, err
		}
	}
	return 0, fmt.Errorf("%w: the segment with position %d is missing or damaged", ErrBroken, r.from)
}

// read syncs a segment, which a killed process may have left in the page cache only, and passes it to use.
func (r *recovery) read(number uint64, use func(*segmentReader) error) error {
	file, err := r.disk.openSegment(number)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := file.SyncData(); err != nil {
		return err
	}
	info, err := file.Stat()
	if err != nil {
		return err
	}
	s, err := newSegmentReader(file, info.Size(), number)
	if err == nil {
		err = use(s)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", segmentName(number), err)
	}
	return nil
}

// replaySegment replays the frames that continue the run, and searches the others for evidence of a later sync.
func (r *recovery) replaySegment(number uint64, s *segmentReader) error {
	h, ok, err := s.peek()
	if ok && h.start == r.end && len(r.stale) == 0 {
		r.segments = append(r.segments, &segment{number: number, salt: s.salt, start: h.start, size: s.size})
		err = r.replayFrames(s)
	} else {
		r.stale = append(r.stale, number)
	}
	if err != nil {
		return err
	}
	synced, err := s.maxSynced()
	r.synced = max(r.synced, synced)
	return err
}

func (r *recovery) replayFrames(s *segmentReader) error {
	for {
		start := r.end
		if ok, err := s.next(start); !ok {
			return err
		}
		r.end += Position(len(s.payload))
		if first := max(start, r.from); first < r.end {
			if err := r.replay(s.payload[first-start:]); err != nil {
				return err
			}
		}
	}
}

// remove deletes segments durably and newest first, so that a crash leaves no gap in the numbers after the run.
func (r *recovery) remove(numbers []uint64) error {
	for _, number := range slices.Backward(numbers) {
		if err := r.disk.options.FS.Remove(r.disk.path(segmentName(number))); err != nil {
			return err
		}
		if err := syncDir(r.disk.guarded, r.disk.options.Dir); err != nil {
			return err
		}
	}
	return nil
}
