package txn

import "github.com/kindredkv/kindred/engine/object"

// meter counts the memory of a body's edits at the cost of what each command adds to them.
type meter struct {
	on    bool
	bytes int
	open  []opened // the edits that were handed out since the last reading
}

// opened is an edit with the size that its cells from the first on had then.
type opened struct {
	edit        *object.Edit
	first, size int
}

// fewCells is up to how many cells an edit is measured whole. Of a larger one only new cells count.
const fewCells = 8

func (m *meter) note(e *object.Edit) {
	if !m.on || len(m.open) > 0 && m.open[len(m.open)-1].edit == e {
		return
	}
	first := 0
	if e.Cells() > fewCells {
		first = e.Cells()
	}
	m.open = append(m.open, opened{e, first, e.SizeFrom(first)})
}

func (m *meter) reset() {
	clear(m.open)
	*m = meter{open: m.open[:0]}
}

// Written is about by how many bytes the edits have grown since the task's first call of it. It is called between
// commands.
func (access *Access) Written() int {
	m := &access.meter
	for _, o := range m.open {
		m.bytes += o.edit.SizeFrom(o.first) - o.size
	}
	clear(m.open)
	m.on, m.open = true, m.open[:0]
	return m.bytes
}
