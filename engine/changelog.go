package engine

import "github.com/kindredkv/kindred/engine/changelog"

// ChangeLog returns the log of the store's commits. It is off until a consumer starts it.
func (s *Store) ChangeLog() *changelog.Log { return &s.base.ChangeLog }

// LogMessage adds a command that changes no key to the change log, after all writes that were committed before.
func (s *Store) LogMessage(command []byte) {
	s.logNow(changelog.Record{Kind: changelog.Message, Changes: []changelog.Change{{Effect: command}}})
}

// logClear logs that the store was cleared. That deletes keys only in a standalone store; any other store is cleared
// because it has left its cluster.
func (s *Store) logClear() {
	if s.Standalone() {
		s.logNow(changelog.Record{Kind: changelog.Flush})
	} else {
		s.ChangeLog().Break()
	}
}

func (s *Store) logNow(r changelog.Record) {
	if !s.ChangeLog().On() {
		return
	}
	var err error
	if r.Time, err = s.db.Clock().Now(); err != nil {
		s.db.Fail(err)
		return
	}
	s.ChangeLog().Append(r.Encode())
}
