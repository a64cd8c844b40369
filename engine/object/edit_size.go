package object

// Cells returns how many cells the edit has touched.
func (e *Edit) Cells() int { return len(e.changed) }

// SizeFrom estimates the memory of the touched cells from index first on, in order of first touch.
func (e *Edit) SizeFrom(first int) (size int) {
	for _, c := range e.changed[min(first, len(e.changed)):] {
		size += cellOverhead + len(c.Name)
		for i := range c.Versions {
			size += versionOverhead + len(c.Versions[i].Payload)
			if t := c.Versions[i].Text; t != nil {
				size += t.ToWrite()
			}
		}
	}
	return size
}
