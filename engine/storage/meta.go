package storage

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/kindredkv/kindred/internal/wire"
)

// metadata is small named values that survive Clear. All are in memory, and every checkpoint writes them.
type metadata struct {
	mu         sync.Mutex         // guards the fields below; held from logging a change until it is applied
	entries    map[string]*[]byte // values are overwritten in place, since each serial write changes one
	entry, ops []byte             // buffers
}

const (
	// usualMeta is the size up to which a change allocates nothing.
	usualMeta = 64 << 10
	// maxMetaSlack bounds the unused memory of a small value.
	maxMetaSlack = 8 << 10
)

// userPrefix separates the entries of other packages from those of identity.go.
const userPrefix = "x-"

// Set implements Entries.
func (m *metadata) Set(name string, value []byte) {
	e := m.entries[name]
	if e == nil {
		e = new([]byte)
		m.entries[strings.Clone(name)] = e
	}
	if *e == nil || cap(*e) > 2*len(value)+maxMetaSlack {
		*e = []byte{}
	}
	*e = append((*e)[:0], value...)
}

// Delete implements Entries.
func (m *metadata) Delete(name string) { delete(m.entries, name) }

func (m *metadata) get(name string) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e := m.entries[name]; e != nil {
		return slices.Clone(*e)
	}
	return nil
}

// withPrefix returns copies of the entries whose names have a prefix.
func (m *metadata) withPrefix(prefix string) map[string][]byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	found := map[string][]byte{}
	for name, e := range m.entries {
		if strings.HasPrefix(name, prefix) {
			found[name] = slices.Clone(*e)
		}
	}
	return found
}

func (m *metadata) encode() (b []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, e := range m.entries {
		b = appendSet(b, name, *e)
	}
	return b
}

// commitMeta applies opSet and opDelete to the metadata, and syncs the log.
func (db *DB) commitMeta(entries []byte) error { return cmp.Or(db.logMeta(entries), db.Sync()) }

func (db *DB) logMeta(entries []byte) error {
	db.meta.mu.Lock()
	defer db.meta.mu.Unlock()
	return db.logMetaLocked(entries)
}

func (db *DB) logMetaLocked(entries []byte) error {
	ops := wire.AppendBytes(append(db.meta.ops, opMeta), entries)
	if cap(ops) <= usualMeta {
		db.meta.ops = ops[:0]
	}
	if db.log != nil {
		db.log.AppendUnforced(ops)
	}
	return db.apply(ops, nil, 0)
}

// WriteMeta stores a metadata entry, or removes it if value is nil. That is on disk after the next sync.
func (db *DB) WriteMeta(name string, value []byte) error {
	defer signal(db.written)
	if value == nil {
		return db.logMeta(appendDelete(nil, userPrefix+name))
	}
	db.meta.mu.Lock()
	defer db.meta.mu.Unlock()
	entry := appendSet(db.meta.entry, userPrefix+name, value)
	if cap(entry) <= usualMeta {
		db.meta.entry = entry[:0]
	}
	return db.logMetaLocked(entry)
}

// LoadMeta returns a metadata entry, or nil if there is none.
func (db *DB) LoadMeta(name string) []byte { return db.meta.get(userPrefix + name) }

// ChangeMeta stores and removes metadata entries atomically. On return they are on disk, as are all earlier commits.
func (db *DB) ChangeMeta(keep map[string][]byte, remove []string) error {
	var entries []byte
	for name, value := range keep {
		entries = appendSet(entries, userPrefix+name, value)
	}
	for _, name := range remove {
		entries = appendDelete(entries, userPrefix+name)
	}
	defer signal(db.written)
	return db.commitMeta(entries)
}

// EachMeta visits the metadata entries with a prefix in name order, and stops at the first error from visit.
func (db *DB) EachMeta(prefix string, visit func(name string, value []byte) error) error {
	all := db.meta.withPrefix(userPrefix + prefix)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if err := visit(name[len(userPrefix):], all[name]); err != nil {
			return err
		}
	}
	return nil
}
