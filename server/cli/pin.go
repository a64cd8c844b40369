package cli

import (
	"errors"
	"fmt"
)

// An address can pass to another cluster while a tool runs. So a tool that connects more than once pins its cluster,
// and a node of any other then counts as unreachable.

var errOtherCluster = errors.New("a node of another cluster answers")

// pin restricts later connections to the cluster of a node. Further calls keep the list of its members up to date.
func (s *Server) pin(node *client, members []member) {
	if s.origin == nil {
		s.origin = new(originOf(node, members))
		return
	}
	o := *s.origin // copies of s share it
	o.Members = memberIDs(members)
	s.origin = &o
}

// connectTo connects to a node, which must belong to the pinned cluster if there is one.
func (s *Server) connectTo(address string) (*client, error) {
	node, err := s.ClientFlags.connectTo(address)
	if err != nil || s.origin == nil {
		return node, err
	}
	if err := s.checkPinned(node); err != nil {
		node.close()
		return nil, err
	}
	return node, nil
}

func (s *Server) checkPinned(node *client) error {
	members, err := node.members()
	if err != nil && isNoConnection(err) {
		return err
	}
	o := originOf(node, members)
	if err != nil { // a node that refuses commands is not down: it may still write
		o.Members = s.origin.Members
	}
	if !o.Same(*s.origin) {
		return nodeError{node.address, fmt.Errorf("%w (%s)", errOtherCluster, originText(o))}
	}
	return nil
}
