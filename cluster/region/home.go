package region

import (
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// Where a client's command runs.

// Reasons to refuse a command. Nothing was done.
var (
	ErrLoading  = errors.New("this region is loading the data of the others")
	ErrReadOnly = errors.New("this region is being removed, or has been, and takes no writes of shared keys")
	ErrMixed    = errors.New("keys with a home cannot be used together with those of another home, or with local keys")
	ErrSerial   = errors.New("serial keys must be local or have a home, as must keys used with them: see REGION PLACE")
	ErrUnshared = errors.New("QUORUM REGIONS applies only to shared keys")
	ErrFlush    = errors.New("a flush deletes the shared keys of all regions, and needs region-flush yes")
	ErrChannel  = errors.New("the channel has its home in another region, and this script or transaction runs here")
	ErrSwap     = errors.New("SWAPDB is not allowed while regions are linked")
)

// Use describes a command or a transaction.
type Use struct {
	Keys           iter.Seq[object.Key]
	Writes, Serial bool
	// Regions is how many regions are to confirm it.
	Regions int
}

// Routes reports whether commands must pass Route.
func (s *Service) Routes() bool { return s != nil && s.topology.Load().self.id != "" }

// Route returns the name of the other region that runs a command, or "" for this one.
func (s *Service) Route(u Use) (home string, err error) {
	t := s.topology.Load()
	if u.Writes && u.Regions > s.Count() {
		return "", fmt.Errorf("%w: REGIONS is %d of %d regions", ring.ErrImpossibleQuorum, u.Regions, s.Count())
	}
	state, shared, local := s.state(t), false, false
	if state == StateUnlinked && t.self.removed != 0 {
		return "", nil
	}
	for key := range u.Keys {
		switch p := t.rules.of(key.Name); {
		case p == Shared:
			shared = true
		case p == Local:
			local = true
		case home != "" && home != p.home():
			return "", ErrMixed
		default:
			home = p.home()
		}
	}
	if home != "" && home == t.self.name {
		if err := s.CheckMember(); err != nil {
			return "", err
		}
	}
	switch {
	case local && home != "" && state != StateUnlinked:
		return "", ErrMixed
	case u.Writes && u.Regions > 1 && (local || home != ""):
		return "", ErrUnshared
	case home != "" && home != t.self.name:
		return home, nil
	case !shared || state == StateUnlinked:
		return "", nil
	case state == StateLoading:
		return "", ErrLoading
	case u.Writes && state != StateLinked:
		return "", ErrReadOnly
	case u.Serial:
		return "", ErrSerial
	}
	return "", nil
}

// LivesElsewhere reports whether a key or channel has its home in another region.
func (s *Service) LivesElsewhere(name []byte) bool {
	if !s.Linked() {
		return false
	}
	t := s.topology.Load()
	home := t.rules.of(string(name)).home()
	return home != "" && home != t.self.name
}

// Misplaced reports whether a command that waits here for some keys would run in another region if it were repeated.
// forwarded means that another region has sent it to this one as their home.
func (s *Service) Misplaced(keys []object.Key, forwarded bool) bool {
	if home, _ := s.Route(Use{Keys: slices.Values(keys)}); home != "" {
		return true
	}
	t := s.topology.Load()
	hasHome := func(key object.Key) bool { return t.rules.of(key.Name).home() != "" }
	return forwarded && len(keys) > 0 && !slices.ContainsFunc(keys, hasHome)
}

// MayFlush returns why FLUSHALL and FLUSHDB are refused, or nil.
func (s *Service) MayFlush() error {
	if s.Linked() && !s.o.Settings().Flush {
		return ErrFlush
	}
	if state := s.Status().State; state == StateLeaving || state == StateRemoved {
		return ErrReadOnly
	}
	return nil
}
