package txn

import "github.com/kindredkv/kindred/engine/object"

// meter measures the memory of a function's edits, in time proportional to what each command adds.
type meter struct {
	on    bool
	bytes int
	open  []opened // the edits that were handed out since the last reading
}

// opened is an edit, with the size that its cells from index first on had when it was handed out.
type opened struct {
	edit        *object.Edit
	first, size int
}

// fewCells is the number of cells up to which an edit is measured whole. In a larger edit only new cells count.
const fewCells = 8

func (m *meter) note(e *object.Edit) {
	if !m.on || (len(m.open) > 0 && m.open[len(m.open)-1].edit == e) {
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

// Written estimates by how many bytes the edits have grown since the task first called it. Call it between commands.
func (access *Access) Written() int {
	m := &access.meter
	for _, o := range m.open {
		m.bytes += o.edit.SizeFrom(o.first) - o.size
	}
	clear(m.open)
	m.on, m.open = true, m.open[:0]
	return m.bytes
}
