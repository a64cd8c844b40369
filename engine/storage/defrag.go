package storage

import (
	"runtime"

	"github.com/kindredkv/kindred/internal/defrag"
)

// defragStep is about how many records or leaves a pass visits under one hold of the latch.
const defragStep = 128

// Defragment shows a pass the buffers that are not in slabs: unpacked records, and pages.
func (db *DB) Defragment(pass *defrag.Pass) {
	for _, p := range db.data.Load().partitions {
		p.defragment(pass)
	}
}

func (p *partition) defragment(pass *defrag.Pass) {
	p.Lock()
	defer p.Unlock()
	work := 0
	pause := func(done int) {
		if work += done; work >= defragStep {
			work = 0
			p.Unlock()
			runtime.Gosched()
			p.Lock()
		}
	}
	unpacked := &p.table.slabs[len(cellSizes)-1]
	for i := 0; i < len(unpacked.chunks); i++ {
		unpacked.chunks[i], _ = defrag.Visit(pass, unpacked.chunks[i])
		pause(1)
	}
	for id, t := range p.trees {
		for rank := t.Defragment(pass, 0, 1); rank > 0; rank = t.Defragment(pass, rank, defragStep) {
			if pause(defragStep); p.trees[id] != t {
				break
			}
		}
		pause(1)
	}
}
