package admin

import "github.com/kindredkv/kindred/engine"

// writeStore writes the fields of INFO kindred about the store and its disk.
func writeStore(w *infoWriter) {
	store, cause := w.h.Store(), w.h.DiskFullCause()
	w.field("disk_bytes", store.DiskBytes)
	w.field("disk_free_bytes", store.DiskFree)
	w.field("disk_nearly_full", flag(w.h.DiskFull()))
	w.field("disk_refused_writes", store.DiskRefused)
	w.field("disk_directory_missing", flag(cause == engine.ErrDirectoryMissing))
	w.field("disk_descriptors_missing", flag(cause == engine.ErrNoDescriptor))
	w.field("store_commits", store.Commits)
	w.field("store_stalls", store.Stalls)
	w.field("store_longest_commit_us", store.LongestCommit.Microseconds())
	w.field("store_dirty_keys", store.DirtyRows)
	w.field("appendfsync", store.AppendFsync)
}

// writeCertificate writes the fields of INFO kindred about the node's TLS certificate.
func writeCertificate(w *infoWriter) {
	var from, until int64
	if w.h.Certificate != nil {
		from, until = w.h.Certificate()
	}
	w.field("tls_valid_from", from)
	w.field("tls_valid_until", until)
}

// writeHiddenKeys writes the fields of INFO kindred about keys in databases that cannot be selected.
func writeHiddenKeys(w *infoWriter) {
	keys, databases := int64(0), 0
	if w.h.HiddenKeys != nil {
		keys, databases = w.h.HiddenKeys()
	}
	w.field("hidden_keys", keys)
	w.field("databases_needed", databases)
}
