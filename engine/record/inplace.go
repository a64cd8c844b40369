package record

import (
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
)

// InPlace is a Writer that keeps its latch: see storage.Latched. A collection in a tree stays decoded while
// consecutive edits change its pages, and its record is written once, by Save.
type InPlace struct {
	storage.Latched
	w       *Writer
	unsaved *Stored       // the collection whose record is behind its tree, or nil
	digest  causal.Digest // of that record
}

// InPlace returns the means to commit w's changes in place.
func (w *Writer) InPlace() InPlace { return InPlace{Latched: w.batch.Latched(), w: w} }

// Fold applies an edit to the tree and to the decoded object of s. It reports false and does nothing if the edit needs
// more than that: if it may change the key's type, layout, deadlines or inline cells, or has a new actor.
func (p *InPlace) Fold(s *Stored, e *object.Edit) bool {
	o := s.Object
	if !e.InTree() || len(o.Outline.Counts) != 1 || s.Header.ExpiringFields {
		return false
	}
	count := &o.Outline.Counts[0]
	changed, ok := e.OnlyElements(count.Kind)
	actor := numberOf(o.Context, e.Dot().Actor)
	if !ok || actor == 0 || count.Elements <= int64(len(changed)) || o.HasInlineElements() {
		return false
	}

	cells := CellsOf(o)
	if p.unsaved == nil {
		p.unsaved, p.digest = s, Digest(o)
		p.BeginTree(storage.SlotOf(s.Key.Group), cells.id, &cells.tree)
		s.Tree = cells.tree.Tree
	}
	for i := range changed {
		c := &changed[i]
		before := object.Cell{Name: c.Name, Versions: cells.Versions(c.Name)}
		p.w.folder.replace(&p.Latched, &p.Latched, o.Outline, &before, c)
	}
	cells.lastName = ""
	o.Context[actor-1].Time = e.Dot().Time
	return true
}

// Save writes the record that Fold has left behind, if there is one. It must precede any other use of the latch.
func (p *InPlace) Save() {
	if p.unsaved != nil {
		p.save()
	}
}

func (p *InPlace) save() {
	s := p.unsaved
	p.unsaved = nil
	p.EndTree()
	p.w.putOver(s, p.digest, s.Object, &s.Header)
	p.Commit()
}

// CanPut reports whether Writer.Put of an object is possible under a latch. A new tree needs commits of its own.
func (p *InPlace) CanPut(old *Stored, o *object.Object) bool {
	return o.Outline.External() || !p.w.needsTree(old.Object, o)
}
