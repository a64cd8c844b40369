package rdb

// Pieces is a payload that may arrive in pieces.
type Pieces struct {
	Size  int
	First []byte // not empty, unless Size is 0
	// Next returns a further piece, and is called only while bytes are missing. The last piece may exceed Size.
	Next func() ([]byte, error)
}

// each visits the first n bytes.
func (p *Pieces) each(n int, visit func([]byte) error) (err error) {
	for piece := p.First; err == nil; piece, err = p.Next() {
		piece = piece[:min(len(piece), n)]
		n -= len(piece)
		if err := visit(piece); err != nil || n == 0 {
			return err
		}
	}
	return err
}

// Whole returns the payload in one piece.
func (p *Pieces) Whole() ([]byte, error) {
	if len(p.First) >= p.Size {
		return p.First[:p.Size], nil
	}
	all := make([]byte, 0, p.Size)
	err := p.each(p.Size, func(piece []byte) error {
		all = append(all, piece...)
		return nil
	})
	return all, err
}
