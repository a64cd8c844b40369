package txn

// Leaver is the Source of a step whose body can run without holding the appliers.
type Leaver interface {
	// Leave returns an error when the body is to begin again beside the appliers.
	Leave() error
	// Stay returns an error when the body is to begin again in the appliers.
	Stay() error
}

// Leave says that the body of a step takes long, and asks that it run without holding the appliers. It reports false
// when the body has to return, to be run again that way.
func (access *Access) Leave() bool { return access.move(Leaver.Leave) }

// Stay says that the body depends on more than its keys, or has effects of its own, so that it has to hold the
// appliers. It reports false when the body has to return, to be run again that way.
func (access *Access) Stay() bool { return access.move(Leaver.Stay) }

func (access *Access) move(where func(Leaver) error) bool {
	source, ok := access.source.(Leaver)
	if !ok {
		return true
	}
	err := where(source)
	if err != nil {
		access.fail(err)
	}
	return err == nil
}
