package region

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/internal/glob"
)

// Adding and removing regions, and placing keys.

// candidate describes a cluster that is to be linked.
type candidate struct {
	// ID is set if it is a region already, and Others are then the ids of those that it is linked to.
	ID, Name   string
	Others     []string
	Addresses  []string
	Keys       int64
	Tombstones int64
	SerialKeys []string
	// Settings are its users, functions and rules. Changed means that it has ever had a shared setting.
	Settings []metadata.Setting
	Changed  bool
	// NextID is the id that it gets if it becomes a region. It is the least of its nodes' random proposals, so that
	// overlapping calls of Add choose the same one on any node. Earlier releases leave it empty.
	NextID string
}

// inspect checks that all nodes of this cluster are ready for links.
func (s *Service) inspect() (*candidate, error) {
	t, p := s.topology.Load(), s.poll(question{Op: opStatus})
	c := &candidate{
		ID: t.self.id, Name: cmp.Or(t.self.name, s.o.Settings().Name), Addresses: p.addresses(),
		SerialKeys: s.o.SerialKeys(), Changed: s.shared.Sum() != 0,
		Settings: s.list(userSetting, functionSetting, placeSetting),
	}
	for _, m := range t.others {
		c.Others = append(c.Others, m.id)
	}
	for _, a := range p.answers {
		c.Keys, c.Tombstones = c.Keys+a.Keys, c.Tombstones+a.Tombstones
		if a.NextID != "" {
			c.NextID = min(cmp.Or(c.NextID, a.NextID), a.NextID)
		}
	}
	switch {
	case c.Name == "":
		return nil, errors.New("the directives region and region-secret are not set")
	case t.self.removed != 0:
		return nil, fmt.Errorf("%w, and can join again only with empty data directories", removedError(t.self))
	case s.o.Swapped():
		return nil, errors.New("SWAPDB has exchanged databases: swap them back first")
	}
	return c, p.discard("its directive region is not "+c.Name, func(a *answer) bool { return a.Name != c.Name }).
		require(Complete)
}

func (s *Service) list(prefixes ...string) (all []metadata.Setting) {
	for _, prefix := range prefixes {
		all = append(all, s.o.Register.List(prefix)...)
	}
	return all
}

// Add links the empty cluster at an address, and returns its name. After a failure it can be repeated. For a region
// that is linked already, it updates the addresses, and accepts this cluster's name if that has changed.
func (s *Service) Add(ctx context.Context, address string) (name string, err error) {
	own, err := s.inspect()
	if err != nil {
		return "", err
	}
	newcomer := member{addresses: []string{address}}
	m, err := s.call(ctx, newcomer, request{Method: methodInspect})
	if errors.Is(err, errNotSent) && !errors.Is(err, errSecret) {
		return "", fmt.Errorf("%s: %w (it must be a region-port, by default port+12000)", address, err)
	}
	if err != nil || m.Candidate == nil {
		return "", fmt.Errorf("%s: %w", address, cmp.Or(err, coordinator.ErrMalformed))
	}
	c := m.Candidate
	if slices.Contains(c.Others, own.ID) {
		return c.Name, s.relink(ctx, c)
	}
	if err := cmp.Or(s.checkCandidate(own, c), s.callAll(ctx, request{Method: methodInspect})); err != nil {
		return "", err
	}
	var changes []metadata.Change
	if own.ID == "" {
		first := member{id: cmp.Or(own.NextID, rand.Text()), name: own.Name, addresses: own.Addresses}
		changes = append(first.settings(), setting(selfSetting, first.id))
	}
	if len(own.Others) == 0 { // its last link may have ended while it was loading or leaving, or under another name
		changes = append(changes, s.ownCluster())
		for _, old := range s.list(loadingSetting, leavingSetting) {
			changes = append(changes, metadata.Change{Name: old.Name, Deleted: true})
		}
	}
	for _, old := range s.list(userSetting, functionSetting, scriptSetting) {
		if c.Changed { // so that nothing that it has deleted, as with FUNCTION FLUSH, is deleted here
			changes = append(changes, metadata.Change{Name: old.Name, Value: old.Value})
		}
	}
	if err := s.o.Register.Apply(changes...); err != nil {
		return "", err
	}
	added := member{id: cmp.Or(c.NextID, rand.Text()), name: c.Name, added: s.regionTime(), addresses: c.Addresses}
	join := request{Method: methodJoin, Node: added.id, Changes: added.settings(), Body: s.shared.Export()}
	if _, err := s.call(ctx, newcomer, join); err != nil {
		return "", fmt.Errorf("%s: %w", address, err)
	}
	return c.Name, s.o.Register.Apply(added.settings()...)
}

// relink learns of a region that knows this one.
func (s *Service) relink(ctx context.Context, c *candidate) error {
	if m, ok := find(s.topology.Load().removed, c.ID); ok {
		return fmt.Errorf("%w, and can join again only with empty data directories", removedError(m))
	}
	addresses := setting(addressesSetting+c.ID, strings.Join(c.Addresses, " "))
	if err := s.o.Register.Apply(addresses, s.ownCluster()); err != nil {
		return err
	}
	return s.pullSettings(ctx, member{id: c.ID, addresses: c.Addresses}, 0)
}

func (s *Service) checkCandidate(own, c *candidate) error {
	t := s.topology.Load()
	_, taken := t.other(c.Name)
	switch state := s.state(t); {
	case state != StateLinked && state != StateUnlinked:
		return fmt.Errorf("this region is %s", state)
	case taken || c.Name == own.Name:
		return fmt.Errorf("there is a region %s already", c.Name)
	case c.ID != "":
		return fmt.Errorf("%s has been linked to other regions", c.Name)
	case c.Keys > 0:
		return fmt.Errorf("%s has keys: a new region must be empty", c.Name)
	case c.Tombstones > 0: // if it is a copy of a region, they cover that one's keys
		return fmt.Errorf("%s still has tombstones of deleted keys, which could delete keys here: try again shortly, "+
			"when they have been reaped, or start it with empty data directories", c.Name)
	case 1+len(t.others) >= MaxRegions:
		return fmt.Errorf("at most %d regions can be linked", MaxRegions)
	}
	for _, theirs := range c.Settings {
		if ours, _ := s.o.Register.Get(theirs.Name); !bytes.Equal(ours, theirs.Value) {
			return fmt.Errorf("%s has its own %q, which would apply to all regions: delete it", c.Name, theirs.Name)
		}
	}
	for _, pattern := range slices.Concat(own.SerialKeys, c.SerialKeys) {
		if t.rules.of(pattern) == Shared {
			return fmt.Errorf("serial-keys %s: %w", pattern, ErrSerial)
		}
	}
	return nil
}

// callAll sends a request to all other regions.
func (s *Service) callAll(ctx context.Context, r request) error {
	for _, m := range s.topology.Load().others {
		if _, err := s.call(ctx, m, r); err != nil {
			return fmt.Errorf("region %s: %w", m.name, err)
		}
	}
	return nil
}

// join makes this cluster a region.
func (s *Service) join(r *request) error {
	if s.topology.Load().self.id != "" {
		return errors.New("it is a region already")
	}
	if err := s.shared.Import(r.Body); err != nil {
		return err
	}
	own := []metadata.Change{setting(selfSetting, r.Node), setting(loadingSetting, 1), s.ownCluster()}
	return s.o.Register.Apply(append(r.Changes, own...)...)
}

// Remove makes a region refuse writes, and leave once the others have its earlier ones. With force it is removed at
// once, and the writes that no other region has are lost.
func (s *Service) Remove(name string, force bool) error {
	if err := s.o.Register.Refusal(); err != nil {
		return err
	}
	t := s.topology.Load()
	m, ok := find(append(slices.Clone(t.others), t.self), name)
	switch {
	case !ok || !t.linked():
		return fmt.Errorf("no region %s is linked", name)
	case force:
		return s.markRemoved(m.id)
	case m.id != t.self.id && s.progress.link(m.id).State == StateDown:
		if s.inMinority() {
			return fmt.Errorf("this node is cut off from most of its region, and cannot tell whether %s is down: "+
				"ask another node", name)
		}
		return fmt.Errorf("region %s is down: FORCE removes it without its latest writes", name)
	}
	for _, r := range t.rules {
		if r.Placement.home() == name {
			return fmt.Errorf("region %s is the home of %s", name, r.Pattern)
		}
	}
	return s.o.Register.Apply(setting(leavingSetting+m.id, 1))
}

func (s *Service) markRemoved(id string) error {
	if _, done := s.o.Register.Get(removedSetting + id); done {
		return nil
	}
	t := s.topology.Load()
	m, _ := find(append(slices.Clone(t.others), t.self), id)
	s.o.Logger.Warn("a region has been removed", "region", m.name)
	return s.o.Register.Apply(setting(removedSetting+id, s.now()))
}

// Limits of placement, because every command is matched against every rule.
const maxRules, maxPattern = 64, 256

// Place sets a rule for all regions. No data moves, so without force it is refused if keys would change their place.
func (s *Service) Place(ctx context.Context, r Rule, force bool) error {
	if err := s.o.Register.Refusal(); err != nil {
		return err
	}
	t, home := s.topology.Load(), r.Placement.home()
	to, known := t.other(home)
	switch {
	case len(t.rules.with(r)) > maxRules || len(r.Pattern) > maxPattern || !utf8.ValidString(r.Pattern):
		return fmt.Errorf("there can be %d patterns, each UTF-8 of up to %d bytes", maxRules, maxPattern)
	case r.Placement != Shared && r.Placement != Local && !known && (home == "" || home != s.Status().Name):
		return fmt.Errorf("there is no region %s", home)
	case to.leaving || (t.linked() && t.self.leaving && home == t.self.name):
		return fmt.Errorf("region %s is being removed", home)
	}
	if err := glob.Check(r.Pattern); err != nil {
		return err
	}
	if t.linked() && !force {
		if err := cmp.Or(s.checkUnmoved(r), s.callAll(ctx, request{Method: methodMatch, Rule: r})); err != nil {
			return fmt.Errorf("%w; FORCE sets the rule regardless, and moves no data", err)
		}
	}
	changes := []metadata.Change{setting(placeSetting+r.Pattern, r.Placement)}
	if t.linked() && r.Placement == Shared {
		at := s.now() // earlier releases read only the setting without a pattern
		changes = append(changes, setting(resyncSetting+r.Pattern, at), setting(resyncSetting, at))
	}
	return s.o.Register.Apply(changes...)
}

func (s *Service) checkUnmoved(r Rule) error {
	p := s.poll(question{Op: opMatch, Rule: r})
	for _, a := range p.answers {
		if len(a.body) > 0 {
			return errors.New("keys match the pattern")
		}
	}
	return p.require(Acknowledged)
}

// Resync makes every region copy all shared keys of the others again.
func (s *Service) Resync() error {
	if !s.Linked() {
		return errors.New("no regions are linked")
	}
	return s.o.Register.Apply(setting(resyncSetting, s.now()))
}

// SetArchived says whether the journals take all writes, for a continuous backup.
func (s *Service) SetArchived(on bool) error {
	return s.o.Register.Apply(metadata.Change{Name: archivedSetting, Value: []byte("1"), Deleted: !on})
}

// Archived reports what SetArchived has set.
func (s *Service) Archived() bool { return s.topology.Load().archived }
