package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// A node that is cut off from its peers, or removed without knowing it, still answers clients. But its members,
// settings and journal are stale, and what it is told does not reach the others. Tools that read or change cluster-wide
// state therefore use a fit node: a member that reaches a majority of the ring, and whose disk does not hang.
//
// Readiness alone does not tell. It is "ok" on a cut-off node if R and W are 1, it is not on any node while slots are
// degraded, and older nodes do not report it.

// fitness ranks nodes, worst first.
type fitness int

const (
	nodeRemoved fitness = iota
	nodeHung
	nodeInMinority
	nodeFit
)

// candidate is a connection to a node, and that node's view of the cluster.
type candidate struct {
	*client
	id      string
	members []member
	fitness fitness
	// ring counts the members that have slots, and reached those of them that the node reaches.
	reached, ring int
}

// diskHangs reports whether the INFO of a node says that its disk hangs.
func diskHangs(info map[string]string) bool { return strings.HasPrefix(info["readiness"], "the disk ") }

// assess asks a node how fit it is.
func assess(node *client) (*candidate, error) {
	members, err := node.members()
	if err != nil {
		return nil, err
	}
	info, err := node.info("kindred")
	if err != nil && isNoConnection(err) { // a user who may not run INFO has the members to go by
		return nil, err
	}
	c, removed := &candidate{client: node, members: members, fitness: nodeFit}, false
	for _, m := range members {
		if m.Self {
			c.id, removed = m.ID, m.State == "removed"
		}
		if m.Replicates > 0 {
			c.ring++
			if m.Alive {
				c.reached++
			}
		}
	}
	switch {
	case removed:
		c.fitness = nodeRemoved
	case diskHangs(info):
		c.fitness = nodeHung
	case 2*c.reached <= c.ring:
		c.fitness = nodeInMinority
	}
	return c, nil
}

// candidateAt connects to a node and assesses it.
func (s *Server) candidateAt(address string) (*candidate, error) {
	node, err := s.connectTo(address)
	if err != nil {
		return nil, err
	}
	c, err := assess(node)
	if err != nil {
		node.close()
	}
	return c, err
}

// fittest connects to the contact node if that is fit. Otherwise it makes the fittest member the contact node, which
// may be unfit as well. known are members to try besides those that the contact node lists.
func (s *Server) fittest(known []member) (*candidate, error) {
	s.Server, s.Host, s.Port = address(s.Server, s.Host, s.Port), "", 0
	best, err := s.candidateAt(s.Server)
	if err == nil {
		if best.fitness == nodeFit {
			return best, nil
		}
		known = slices.DeleteFunc(slices.Concat(best.members, known), func(m member) bool { return m.ID == best.id })
	}
	others := make([]*candidate, len(known))
	s.eachMember(known, func(i int) (err error) {
		others[i], err = s.candidateAt(known[i].address())
		return err
	})
	for i, c := range others {
		// A node with another id has taken over the address, and may belong to another cluster.
		if c != nil && c.id == known[i].ID && c.beats(best) {
			best, c = c, best
		}
		if c != nil {
			c.close()
		}
	}
	if best == nil {
		return nil, err
	}
	s.Server = best.address
	return best, nil
}

// beats reports whether c is fitter than other, which may be nil.
func (c *candidate) beats(other *candidate) bool {
	return other == nil || c.fitness > other.fitness || (c.fitness == other.fitness && c.reached > other.reached)
}

// unfit returns nil if the result of fittest is fit, or else an error that says why not.
func (c *candidate) unfit() error {
	why := fmt.Sprintf("reaches %d of %s", c.reached, plural(c.ring, "node"))
	switch c.fitness {
	case nodeFit:
		return nil
	case nodeRemoved:
		why = "has left its cluster"
	case nodeHung:
		why = "has a hung disk"
	}
	return fmt.Errorf("%s %s, and no node that reaches a majority answers: other nodes may have a different state",
		c.address, why)
}

// warnIfUnfit tells the user that a tool goes on without a fit node.
func (c *candidate) warnIfUnfit() {
	if err := c.unfit(); err != nil {
		fmt.Fprintf(os.Stderr, "warning: %v\n", err)
	}
}
