package config

import (
	"fmt"
	"slices"
	"strings"
)

// note is an inert directive that was given.
type note struct {
	statement
	directive *Directive // nil where no value is kept
}

// ignored records a directive that has no effect.
func (l *loader) ignored(s statement, d *Directive) { l.notes = append(l.notes, note{s, d}) }

// warn adds the warnings: one per ineffective directive that users would notice, and one for all the others.
func (l *loader) warn() {
	var harmless []string
	for i, n := range l.notes {
		d := n.directive
		later := func(other note) bool { return d != nil && other.directive == d }
		switch {
		case slices.ContainsFunc(l.notes[i+1:], later): // overridden by a later line
		case d == nil:
			harmless = append(harmless, n.name)
		case d.caveat != "" && d.text(&l.config) != d.Default:
			l.warning(n.statement, "%s has no effect: %s", n.name, d.caveat)
		case !l.persistence(n) && !l.clustered(n):
			harmless = append(harmless, n.name)
		}
	}
	c := &l.config
	if c.evictsNothing() {
		l.warnings = append(l.warnings, "maxmemory-policy: "+errNoEviction.Error())
	}
	if l.config.OtherSecret != "" {
		l.warnings = append(l.warnings, "other-secret is set, so whoever knows it is accepted as a node: remove it "+
			"once all nodes have the new secret")
	}
	if c.ReadQuorum+c.WriteQuorum <= c.Replicas {
		l.warnings = append(l.warnings,
			"read-quorum + write-quorum do not exceed replicas: a read may miss the latest confirmed write")
	}
	if len(harmless) > 0 {
		l.warnings = append(l.warnings, summary(harmless))
	}
}

const errNoEviction valueError = `only an in-memory store (dir "") evicts keys: here data beyond maxmemory stays ` +
	`on disk`

// evictsNothing reports whether an eviction policy is set for an on-disk store, where it has no effect.
func (c *Config) evictsNothing() bool {
	return c.Dir != "" && c.MaxMemory > 0 && c.MaxMemoryPolicy != "noeviction"
}

func (l *loader) warning(s statement, format string, args ...any) {
	l.warnings = append(l.warnings, s.where+": "+fmt.Sprintf(format, args...))
}

// persistence warns about appendonly and save where they contradict dir. It returns false for other directives.
func (l *loader) persistence(n note) bool {
	if !n.directive.persistence {
		return false
	}
	wanted := func(name string) bool { value, _ := l.config.Inert(name); return value != "" && value != "no" }
	switch {
	case l.config.Dir == "" && wanted(n.directive.Name):
		l.warning(n.statement, "%s has no effect: dir is empty, so nothing is kept on disk", n.name)
	case l.config.Dir != "" && n.directive.Name == "save" && !wanted("save") && !wanted("appendonly"):
		l.warning(n.statement, `save "" has no effect: data is still kept on disk; use dir "" for an in-memory store`)
	}
	return true
}

// clustered warns users of cluster-enabled which port serves cluster clients. It returns false for other directives.
func (l *loader) clustered(n note) bool {
	if value, _ := l.config.Inert("cluster-enabled"); n.directive.Name != "cluster-enabled" || value == "no" {
		return false
	}
	c := &l.config
	if c.ClusterPort() == 0 {
		l.warning(n.statement,
			"cluster-enabled has no effect while cluster-port is 0: port %d acts as a standalone Redis", c.Port)
	} else {
		l.warning(n.statement, "clients of a Redis Cluster connect to cluster-port, which is %d; port %d acts as a "+
			"standalone Redis", c.ClusterPort(), c.Port)
	}
	return true
}

// summary is the line for directives that need no line of their own.
func summary(names []string) string {
	const maxListed = 4
	slices.Sort(names)
	names = slices.Compact(names)
	more := ""
	if over := len(names) - maxListed; over > 1 {
		names, more = names[:maxListed], fmt.Sprintf(" and %d more", over)
	}
	return "ignored Redis directives: " + strings.Join(names, ", ") + more
}

// Unused returns the space-separated names of the inert directives in the change.
func (c Change) Unused() string {
	var names []string
	for _, name := range c.Names {
		if _, inert := c.Config.Inert(name); inert {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

// ofModule reports whether name is a module's directive: one of a module bundled with Redis 8, or any with a dot.
func ofModule(name string) bool {
	begins := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return strings.Contains(name, ".") || slices.ContainsFunc([]string{"search-", "ts-", "bf-", "cf-"}, begins)
}
