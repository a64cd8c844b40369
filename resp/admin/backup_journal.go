package admin

import (
	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/resp/command"
)

// BACKUP JOURNAL (ON | OFF) → OK
// BACKUP JOURNAL after → {up-to, head, view, gap, omitted, databases, records}
//
// The records are all acknowledged writes after a time and up to up-to, provided that gap is empty and view is that of
// the previous reply. If not, BACKUP REPLICATED may have the missing ones, unless omitted names a cause or databases
// has changed. After 0, only the head is returned.
func backupJournal(r *command.Request) {
	regions := r.Handler.Cluster.Regions()
	if r.Is(2, "on") || r.Is(2, "off") {
		replyOK(r, regions.SetArchived(r.Is(2, "on")))
		return
	}
	after, ok := r.Int(2)
	if !ok {
		return
	}
	if !regions.Archived() {
		r.Fail("ERR the journal is off")
		return
	}
	b, records, err := regions.ReadJournal(causal.Time(max(0, after)))
	if err != nil {
		r.FailErr(err)
		return
	}
	if b.Coverage != region.Partial {
		b.Cause = ""
	}
	var databases uint64
	for db := range 256 { // SWAPDB has no record
		databases = 31*databases + uint64(r.Handler.Cluster.Databases().Stored(uint8(db)))
	}
	w := r.Reply
	w.Map(7)
	w.BulkString("up-to")
	w.Int(int64(b.UpTo.Time))
	w.BulkString("head")
	w.Int(int64(b.Head))
	w.BulkString("view")
	w.Int(int64(b.View + databases))
	w.BulkString("gap")
	w.BulkString(b.Cause)
	w.BulkString("omitted")
	w.BulkString(b.Omitted)
	w.BulkString("databases")
	w.Int(int64(databases))
	w.BulkString("records")
	w.Bulk(journal.Append(nil, records...))
}

// BACKUP REPLICATED since from → {up-to, head, gap, records}
//
// See region.Service.ReadReplicaJournals.
func backupReplicated(r *command.Request) {
	since, ok := r.Int(2)
	if !ok {
		return
	}
	from, ok := r.Int(3)
	if !ok {
		return
	}
	page, err := r.Handler.Cluster.Regions().ReadReplicaJournals(causal.Time(max(0, since)), causal.Time(max(0, from)))
	if err != nil {
		r.FailErr(err)
		return
	}
	w := r.Reply
	w.Map(4)
	w.BulkString("up-to")
	w.Int(int64(page.UpTo))
	w.BulkString("head")
	w.Int(int64(page.Head))
	w.BulkString("gap")
	w.BulkString(page.Gap)
	w.BulkString("records")
	w.Bulk(journal.Append(nil, page.Records...))
}
