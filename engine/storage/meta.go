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
	mu      sync.Mutex // guards entries; held from logging a change until it is applied
	entries map[string][]byte
}

// userPrefix separates the entries of other packages from those of identity.go.
const userPrefix = "x-"

// Set implements Entries.
func (m *metadata) Set(name string, value []byte) {
	m.entries[strings.Clone(name)] = append([]byte{}, value...)
}

// Delete implements Entries.
func (m *metadata) Delete(name string) { delete(m.entries, name) }

func (m *metadata) get(name string) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.entries[name])
}

func (m *metadata) all() map[string][]byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.entries)
}

func (m *metadata) encode() (b []byte) {
	for name, value := range m.all() {
		b = appendSet(b, name, value)
	}
	return b
}

// commitMeta applies opSet and opDelete to the metadata, and syncs the log.
func (db *DB) commitMeta(entries []byte) error { return cmp.Or(db.logMeta(entries), db.Sync()) }

func (db *DB) logMeta(entries []byte) error {
	ops := wire.AppendBytes([]byte{opMeta}, entries)
	db.meta.mu.Lock()
	if db.log != nil {
		db.log.Append(ops)
	}
	err := db.apply(ops, nil, 0)
	db.meta.mu.Unlock()
	return err
}

// WriteMeta stores a metadata entry. It is on disk after the next sync.
func (db *DB) WriteMeta(name string, value []byte) error {
	defer signal(db.written)
	return db.logMeta(appendSet(nil, userPrefix+name, value))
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
	all := db.meta.all()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !strings.HasPrefix(name, userPrefix+prefix) {
			continue
		}
		if err := visit(name[len(userPrefix):], slices.Clone(all[name])); err != nil {
			return err
		}
	}
	return nil
}
