package config

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"regexp"
	"strconv"

	"github.com/kindredkv/kindred/cluster/region"
)

// regionOffset is the default offset of region-port from the client port.
const regionOffset = 12000

// Region is the directives for links to other regions.
type Region struct {
	// Name is empty in a cluster that accepts no links.
	Name string
	// Secret authenticates links. OtherSecret is accepted too, while the secret is being changed.
	Secret, OtherSecret Secret
	// Port is 0 unless given: see Config.RegionPort.
	Port int
	// Advertise is the host and port that other regions dial, if they are not this node's own.
	Advertise string
	// Backlog is the size of the journal in bytes.
	Backlog int64
	// Flush allows FLUSHALL and FLUSHDB while regions are linked.
	Flush bool
}

// RegionPort is the TCP port for other regions: Port+12000 unless given, and 0 without a region's name.
func (c *Config) RegionPort() int {
	if c.Region.Name == "" {
		return 0
	}
	return cmp.Or(c.Region.Port, c.BasePort()+regionOffset)
}

func regionRows() []Directive {
	secret := text[Secret]("text", checkRegionSecret)
	return []Directive{
		mutable(row("region", "", text[string]("name", checkRegionName),
			func(c *Config) *string { return &c.Region.Name },
			"The name of this cluster among regions. Setting it opens region-port. Must be equal on all nodes.")),
		hidden(mutable(row("region-secret", "", secret, func(c *Config) *Secret { return &c.Region.Secret },
			"Shared by all regions: authenticates and encrypts their links. CONFIG GET returns it empty."))),
		hidden(mutable(row("region-other-secret", "", secret, func(c *Config) *Secret { return &c.Region.OtherSecret },
			"A second secret that is accepted from other regions, while region-secret is being changed."))),
		mutable(row("region-port", "0", integer[int](0, maxPort), func(c *Config) *int { return &c.Region.Port },
			"TCP port for other regions. 0: port+12000.")),
		mutable(row("region-advertise", "", text[string]("HOST:PORT", checkRegionAddress),
			func(c *Config) *string { return &c.Region.Advertise },
			"Where other regions reach this node, or a load balancer for all nodes. Empty: its advertised host and "+
				"region-port.")),
		mutable(row("region-backlog", "64mb", memory(0, math.MaxInt64),
			func(c *Config) *int64 { return &c.Region.Backlog },
			"Memory for this node's latest writes, while regions are linked or a continuous backup runs. A region "+
				"that falls further behind catches up by a scan. A continuous backup takes as much again for "+
				"the writes of other nodes.")),
		mutable(row("region-flush", "no", yesNo(), func(c *Config) *bool { return &c.Region.Flush },
			"Allows FLUSHALL and FLUSHDB while regions are linked. They delete shared keys in all regions.")),
	}
}

var regionName = regexp.MustCompile(`^[A-Za-z0-9._-]{0,64}$`)

func checkRegionName(name string) error {
	if !regionName.MatchString(name) {
		return errors.New("a region's name has up to 64 letters, digits, dots, dashes and underscores")
	}
	return nil
}

func checkRegionSecret(secret string) error {
	if secret != "" && len(secret) < region.MinSecret {
		return fmt.Errorf("must have at least %d random characters, as from openssl rand -hex 16", region.MinSecret)
	}
	return nil
}

func checkRegionAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	_, invalid := strconv.ParseUint(port, 10, 16)
	if address != "" && (err != nil || invalid != nil || !validHost(host)) {
		return errors.New("must be HOST:PORT")
	}
	return nil
}

func (c *Config) checkRegion(add func(directive, format string, args ...any)) {
	if c.Region.Name != "" && c.Region.Secret == "" {
		add("region", "needs region-secret")
	}
	if c.Region.Secret != "" && c.Region.Secret == c.Secret {
		add("region-secret", "must differ from secret, which never leaves its region")
	}
	if c.OtherSecret != "" && (c.OtherSecret == c.Region.Secret || c.OtherSecret == c.Region.OtherSecret) {
		add("other-secret", "must differ from region-secret and region-other-secret, which other regions know")
	}
}
