package storage

import "github.com/kindredkv/kindred/engine/object"

// group is what a store knows about the records of one slot in one space. It fills three cache lines, and a write
// touches the first and that of its bucket.
type group struct {
	used   bool // something was written to it
	dirty  bool // it is in dirtyGroups
	saving bool // a checkpoint has begun, and has yet to take its records
	_      [7]byte
	Summary
}

// groupBlock is consecutive groups of one partition. They share an allocation and a filter, because the time of a
// garbage collection depends on the number of objects, and reads from disk cause many collections.
type groupBlock struct {
	cold   *filter  // the records that may be on disk only; nil if all are in the table
	_      [48]byte // aligns the groups to cache lines, after the allocator's header
	groups [blockGroups]group
}

const blockGroups = 16

// keys returns the number of records in all groups.
func (b *groupBlock) keys() (n int64) {
	for i := range b.groups {
		n += b.groups[i].Keys()
	}
	return n
}

// The methods below need the latch of their group.

// block returns the block of a group, or nil if none of its groups is used.
func (d *dataset) block(id Group) *groupBlock { return d.blocks[id/blockGroups] }

// usedGroup returns a group, or nil if nothing was ever written to it.
func (d *dataset) usedGroup(id Group) *group {
	if b := d.block(id); b != nil && b.groups[id%blockGroups].used {
		return &b.groups[id%blockGroups]
	}
	return nil
}

// group returns a group, creating it if necessary.
func (d *dataset) group(id Group) *group {
	b := d.block(id)
	if b == nil {
		d.blocks[id/blockGroups] = &groupBlock{}
		return d.group(id) // joining the branches would add a nil check, which loads another cache line
	}
	g := &b.groups[id%blockGroups]
	if !g.used {
		g.used = true
		d.partition(SlotOf(id)).used[id/object.Slots].Add(SlotOf(id))
	}
	return g
}

// touch returns a group that is about to change.
func (d *dataset) touch(p *partition, id Group) *group {
	g := d.group(id)
	if !g.dirty && d.db.disk != nil {
		g.dirty = true
		p.dirtyGroups = append(p.dirtyGroups, id)
	}
	return g
}
