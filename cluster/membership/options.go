package membership

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"

	"github.com/hashicorp/memberlist"

	"github.com/kindredkv/kindred/cluster/ring"
)

// Storage persists the records across restarts.
type Storage interface {
	// Load returns what was saved last, nil when nothing was.
	Load() ([]byte, error)
	// Save returns when the records are on disk.
	Save([]byte) error
}

// Events are callbacks. They must not block or call the Membership. Calls of Up and Down are serialized, and so are
// calls of the others.
type Events struct {
	// Changed is called with all records when any has changed, and with the result of ringMismatch.
	Changed func(records []Record, mismatch error)
	// Databases is called with the new mapping after a swap, before Changed is called for records of the same message.
	// It may be nil.
	Databases func(Databases)
	// OtherCluster is called whenever this node is standalone and Join turns out to name members of another cluster. It
	// may be nil.
	OtherCluster func()
	// Superseded is called whenever a record shows that this node's store must not be used: see ErrSuperseded.
	Superseded func()
	// Up and Down are called when gossip finds that a node is alive or down.
	Up, Down func(ring.NodeID)
}

// Options configure a Membership.
type Options struct {
	// Self is this node's record. Its version is set by Start, above every version seen before.
	Self Record
	// Cluster is the name that all nodes of the cluster share.
	Cluster string
	// Secret encrypts and authenticates gossip. Without one, nodes have peers on loopback only.
	Secret []byte
	// OtherSecret, if not empty, decrypts gossip too, while Secret is being changed.
	OtherSecret []byte
	// Bind is the address to gossip at.
	Bind string
	// Join lists the gossip addresses of the seeds. If it is empty, this node founds a cluster or rejoins the members
	// it knows.
	Join []string
	// Written maps addresses in Join to the form in which the operator configured them, where that differs.
	Written map[string]string
	// Locate, if not nil, returns the address at which a node is known to be, or the zero value. Gossip prefers it to
	// the one that the node announces, which is what its name has resolved to on its own machine when it started.
	Locate func(ring.NodeID) netip.Addr
	// Storage keeps the records.
	Storage Storage
	// Transport replaces UDP and TCP in tests, and Lookup resolves names. nil selects the system's.
	Transport memberlist.Transport
	Lookup    func(host string) ([]net.IP, error)
	Events    Events
	Logger    *slog.Logger
}

// ErrNoSecret is returned if a peer is not on loopback and no secret is set.
var ErrNoSecret = errors.New("a secret is needed for peers that are not on loopback")

func (o *Options) validate() error {
	var errs []error
	if err := o.Self.validate(); err != nil {
		errs = append(errs, err)
	}
	if o.Cluster == "" || len(o.Cluster) > maxText {
		errs = append(errs, fmt.Errorf("the cluster's name has %d bytes, must have 1 to %d", len(o.Cluster), maxText))
	}
	if o.exposed(o.Self.Host) {
		errs = append(errs, fmt.Errorf("%w: advertise is %s", ErrNoSecret, o.Self.Host))
	}
	for _, seed := range o.Join {
		if host, _, err := net.SplitHostPort(seed); err != nil || o.exposed(host) {
			errs = append(errs, fmt.Errorf("%w: join names %s", ErrNoSecret, o.written(seed)))
		}
	}
	return errors.Join(errs...)
}

// exposed reports whether there is no secret and host resolves to a non-loopback address. A name that does not resolve
// is not exposed yet.
func (o *Options) exposed(host string) bool {
	if len(o.Secret) > 0 || (o.Transport != nil && o.Lookup == nil) {
		return false
	}
	ips, _ := o.lookup(host)
	return slices.ContainsFunc(ips, func(ip net.IP) bool { return !ip.IsLoopback() })
}

func (o *Options) lookup(host string) ([]net.IP, error) {
	if o.Lookup != nil {
		return o.Lookup(host)
	}
	return net.LookupIP(host)
}

// written is an address of Join as the operator wrote it.
func (o *Options) written(address string) string { return cmp.Or(o.Written[address], address) }

// errNoAddress means that this node's advertised name does not resolve yet.
var errNoAddress = errors.New("that name has no address yet")

// ownAddress resolves the address that this node advertises for gossip.
func (o *Options) ownAddress() (net.IP, error) {
	host := o.Self.Host
	ips, err := o.lookup(host)
	switch {
	case err != nil || len(ips) == 0:
		return nil, fmt.Errorf("advertise is %s, and %w: %s", host, errNoAddress, lastClause(err))
	case o.exposed(host):
		return nil, fmt.Errorf("%w: advertise is %s", ErrNoSecret, host)
	}
	return reachable(ips, net.ParseIP(o.Bind)), nil
}

// reachable picks the address to advertise among those of a host: preferably the bound address, or else one of the same
// family.
func reachable(ips []net.IP, bound net.IP) net.IP {
	if at := slices.IndexFunc(ips, bound.Equal); at >= 0 {
		return ips[at]
	}
	if at := slices.IndexFunc(ips, func(ip net.IP) bool { return (ip.To4() != nil) == (bound.To4() != nil) }); at >= 0 {
		return ips[at]
	}
	return ips[0]
}
