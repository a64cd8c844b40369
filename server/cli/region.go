package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/cluster/region"
)

// RegionCommand is kindred region.
type RegionCommand struct {
	Status regionStatusCommand `cmd:"" default:"withargs" help:"Show the links and their lag. Exit code 2: one is not streaming."`
	Add    regionAddCommand    `cmd:"" help:"Link an empty cluster as a new region, and wait until it has the data."`
	Remove regionRemoveCommand `cmd:"" help:"Remove a region, once the others have its writes."`
	Place  regionPlaceCommand  `cmd:"" help:"Make the keys of a pattern shared or local, or give them a home."`
}

// regionStatus is the reply to REGION STATUS, and the JSON output of all kindred region commands.
type regionStatus struct {
	Name      string           `redis:"name" json:"name"`
	State     string           `redis:"state" json:"state"`
	Gateway   string           `redis:"gateway" json:"gateway"`
	AtRisk    int64            `redis:"at-risk-ms" json:"at_risk_ms"`
	Links     list[regionLink] `redis:"links" json:"links"`
	Placement list[regionRule] `redis:"placement" json:"placement"`
}

type regionLink struct {
	Name         string `redis:"name" json:"name"`
	State        string `redis:"state" json:"state"`
	Cause        string `redis:"cause" json:"cause"`
	Addresses    string `redis:"addresses" json:"addresses"`
	Lag          int64  `redis:"lag-ms" json:"lag_ms"`
	Unconfirmed  int64  `redis:"unconfirmed-ms" json:"unconfirmed_ms"`
	Percent      int    `redis:"percent" json:"percent"`
	TheirPercent int    `redis:"their-percent" json:"their_percent"`
	TheirState   string `redis:"their-state" json:"their_state"`
	Writes       int64  `redis:"writes" json:"writes"`
	Bytes        int64  `redis:"link-bytes" json:"link_bytes"`
}

type regionRule struct {
	Pattern   binaryText `redis:"pattern" json:"pattern"`
	Placement string     `redis:"placement" json:"placement"`
}

func (c *client) regions() (s regionStatus, err error) {
	err = c.scan(&s, "REGION", "STATUS")
	return s, err
}

// isLinked reports whether a node's INFO lists other regions.
func isLinked(info map[string]string) bool { return info["region_link0"] != "" }

// link returns the link to a region, or a zero one.
func (s *regionStatus) link(name string) regionLink {
	for _, l := range s.Links {
		if l.Name == name {
			return l
		}
	}
	return regionLink{}
}

func lagText(milliseconds int64) string {
	if milliseconds < 10_000 {
		return fmt.Sprint(milliseconds, " ms")
	}
	return span(milliseconds / 1000)
}

func (s *regionStatus) write(out io.Writer) error {
	var text strings.Builder
	fmt.Fprintf(&text, "%s is %s.", cmp.Or(plain(s.Name), "This cluster"), s.State)
	if len(s.Links) > 0 {
		fmt.Fprintf(&text, " If it were destroyed now, at most the last %s of its writes would be lost.",
			lagText(s.AtRisk))
	}
	text.WriteString("\n")
	links := newTable("REGION", "LINK", "LAG FROM", "LAG TO", "WRITES", "TRAFFIC", "CAUSE")
	for _, l := range s.Links {
		if l.State == region.StateCatchingUp {
			l.State += fmt.Sprintf(" %d%%", l.Percent)
		}
		links.row(l.Name, l.State, lagText(l.Lag), lagText(l.Unconfirmed), l.Writes, size(l.Bytes), l.Cause)
	}
	rules := newTable("KEYS", "PLACEMENT")
	for _, r := range s.Placement {
		rules.row(r.Pattern, r.Placement)
	}
	for _, t := range []*table{links, rules} {
		if len(t.rows) > 0 {
			text.WriteString("\n")
			_ = t.write(&text) // a Builder does not fail
		}
	}
	_, err := io.WriteString(out, text.String())
	return err
}

type regionStatusCommand struct{ Server }

// Run shows the status.
func (c *regionStatusCommand) Run(out io.Writer) error {
	s, err := c.readRegions()
	if err != nil {
		return err
	}
	return cmp.Or(c.show(out, &s, s.write), s.problem())
}

func (s *Server) readRegions() (regionStatus, error) {
	node, err := s.connect()
	if err != nil {
		return regionStatus{}, err
	}
	defer node.close()
	return node.regions()
}

// problem returns an error unless all links are current in both directions.
func (s *regionStatus) problem() error {
	for _, l := range s.Links {
		switch behind := max(l.Lag, l.Unconfirmed); {
		case l.State != region.StateStreaming:
			return no(fmt.Sprintf("the link from %s is %s", plain(l.Name), l.State))
		case behind > maxRegionLag:
			return no(fmt.Sprintf("the link with %s lags %s", plain(l.Name), lagText(behind)))
		}
	}
	return nil
}

// isRemoving reports whether the removal of a region, which may be this one, is still under way.
func (s *regionStatus) isRemoving(name string) bool {
	return s.link(name).Name != "" || s.State == region.StateLeaving ||
		(s.State == region.StateLoading && s.Name == name)
}

// changeRegions runs a REGION subcommand. It shows the status once pending, which gets the reply, has nothing to say.
func (s *Server) changeRegions(out io.Writer, args []any, pending func(reply string, s *regionStatus) string) error {
	node, err := s.connect()
	if err != nil {
		return err
	}
	defer node.close()
	reply, err := redis.String(node.doSlow("REGION", args...))
	if err != nil {
		return err
	}
	for reporter := newReporter(); ; time.Sleep(200 * time.Millisecond) {
		status, err := node.regions()
		if err != nil {
			return fmt.Errorf("%w\nthe change goes on: see kindred region status", err)
		}
		progress := pending(reply, &status)
		if progress == "" {
			return s.show(out, &status, status.write)
		}
		reporter.printf("%s", plain(progress))
	}
}

type regionAddCommand struct {
	Server
	Address string `arg:"" help:"HOST:PORT of a node of the new region. The port is its region-port: port+12000."`
}

// Run adds the region.
func (c *regionAddCommand) Run(out io.Writer) error {
	before, err := c.readRegions()
	if err != nil {
		return err
	}
	warned := false
	return c.changeRegions(out, []any{"ADD", c.Address}, func(name string, s *regionStatus) string {
		if !warned {
			warned = true
			before.warnOfHomes(name)
		}
		switch l := s.link(name); {
		case l.State == region.StateDown:
			return fmt.Sprintf("the link from %s is down: %s", name, l.Cause)
		case l.State == region.StateCatchingUp || l.TheirState == region.StateLoading:
			return fmt.Sprintf("%s has copied %d%%; kindred region status there shows more", name, l.TheirPercent)
		}
		return ""
	})
}

// warnOfHomes names the patterns whose home a region becomes by its name, unless it is linked already.
func (s *regionStatus) warnOfHomes(name string) {
	for _, r := range s.Placement {
		if r.Placement == string(region.HomeIn(name)) && s.link(name).Name == "" {
			fmt.Fprintf(os.Stderr, "%s becomes the home of %q and has none of its earlier keys: locks are free, "+
				"and counters and fencing tokens start over\n", plain(name), string(r.Pattern))
		}
	}
}

type regionRemoveCommand struct {
	Server
	Name  string `arg:"" help:"The region."`
	Force bool   `help:"Do not wait. The writes that only it has are lost."`
}

func withForce(force bool, args ...any) []any {
	if force {
		return append(args, "FORCE")
	}
	return args
}

// Run removes the region.
func (c *regionRemoveCommand) Run(out io.Writer) error {
	return c.changeRegions(out, withForce(c.Force, "REMOVE", c.Name), func(_ string, s *regionStatus) string {
		if !s.isRemoving(c.Name) {
			return ""
		}
		behind := int64(0)
		for _, l := range s.Links {
			behind = max(behind, l.Lag, l.Unconfirmed)
		}
		return fmt.Sprintf("%s is handing over its last writes; the slowest link lags %s", c.Name, lagText(behind))
	})
}

type regionPlaceCommand struct {
	Server
	Pattern   string `arg:"" help:"A pattern of KEYS. The longest pattern that matches a key applies."`
	Placement string `arg:"" enum:"shared,local,home" help:"shared, local or home."`
	Home      string `arg:"" optional:"" help:"The home region."`
	Force     bool   `help:"Also if such keys exist, or a region is down. No data moves."`
}

// Run sets the rule.
func (c *regionPlaceCommand) Run(out io.Writer) error {
	args := []any{"PLACE", c.Pattern, c.Placement}
	if (c.Placement == "home") != (c.Home != "") {
		return errors.New("home needs the name of a region, and the other placements take none")
	}
	if c.Home != "" {
		args = append(args, c.Home)
	}
	return c.changeRegions(out, withForce(c.Force, args...), func(string, *regionStatus) string { return "" })
}

// maxRegionLag is the lag from which a link counts as a problem, in milliseconds.
const maxRegionLag = 10_000

// checkRegions is a check of kindred doctor. All nodes have the same report, so it takes the first.
func checkRegions(c *checkup) (out []finding) {
	i := slices.IndexFunc(c.nodes, func(p nodeFacts) bool { return p.regions.Name != "" })
	if i < 0 {
		return nil
	}
	s := &c.nodes[i].regions
	if s.State == region.StateRemoved {
		return []finding{{
			What: "this region has been removed, and refuses writes of shared keys and the keys whose home it is",
			Do:   "stop its nodes, or clear the directive region to use it as a separate cluster",
		}}
	}
	for _, l := range s.Links {
		if l.State != region.StateStreaming || max(l.Lag, l.Unconfirmed) > maxRegionLag {
			what := fmt.Sprintf("the link from %s is %s, with a lag of %s, and %s in reverse; a disaster here would "+
				"lose up to %s of writes", l.Name, l.State, lagText(l.Lag), lagText(l.Unconfirmed), lagText(s.AtRisk))
			out = append(out, finding{
				What: strings.TrimSuffix(what+": "+l.Cause, ": "),
				Do:   "see kindred region status in both regions; remove a lost one with kindred region remove --force",
			})
		}
	}
	return out
}
