package engine

// SetRevisions says whether writes that change nothing keep the revision of their key, as they do by default.
func (s *Store) SetRevisions(on bool) { s.base.SetRevisions(on) }
