package config

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/cluster/pubsub"
)

// inert describes a directive that is stored but has no effect.
type inert struct {
	name, value string
	kind        kind[string]
	alias       string
	fixed       bool // CONFIG SET may not change it
	secret      bool
	// caveat explains what happens instead of a non-default value, or what to use; empty if users would not notice.
	caveat string
	// persistence marks a directive that enables persistence in Redis.
	persistence bool
}

// inertRows returns the rows of the inert directives.
func inertRows() []Directive {
	list := inertList()
	rows := make([]Directive, len(list))
	for i, in := range list {
		rows[i] = in.row()
	}
	return rows
}

// row makes the directive; a value that was not given is not in Config.inert.
func (in inert) row() Directive {
	d := Directive{
		Name: in.name, Alias: in.alias, Default: in.value, Syntax: in.kind.syntax,
		Inert: true, Mutable: !in.fixed, Secret: in.secret,
		multi: in.kind.multi, unset: true, gathers: in.name == "save",
		caveat: in.caveat, persistence: in.persistence,
	}
	d.text = func(c *Config) string {
		if value, given := c.inert[in.name]; given {
			return value
		}
		return in.value
	}
	d.short = d.text
	d.set = func(c *Config, words []string) error {
		value, err := in.kind.parse(words, d.text(c))
		if err == nil {
			c.inert[in.name] = value
		}
		return err
	}
	return d
}

// Inert returns the value of an inert directive as CONFIG GET shows it, and whether name is inert.
func (c *Config) Inert(name string) (string, bool) {
	d, ok := lookup(name)
	if !ok || !d.Inert {
		return "", false
	}
	return d.text(c), true
}

// either accepts the values of a directive that Redis and Valkey define differently. Its error is that of the first.
func either(first, second kind[string]) kind[string] {
	both := first
	both.syntax += " or " + second.syntax
	both.parse = func(words []string, old string) (string, error) {
		if value, err := second.parse(words, old); err == nil {
			return value, nil
		}
		return first.parse(words, old)
	}
	return both
}

func checkPercent(s string) error {
	if digits, ok := strings.CutSuffix(s, "%"); ok {
		if n, err := parseInt(digits); err != nil || n < 0 {
			return errNotPercentage
		} else if n > 100 {
			return errors.New("percentage argument must be less or equal to 100")
		}
		return nil
	}
	if _, err := parseMemory(s); err != nil {
		return errNotPercentage
	}
	return nil
}

func parseEvents(s string) (pubsub.EventClass, error) {
	c, err := pubsub.ParseEventClass(s)
	if err != nil {
		err = valueError("Invalid event class character. Use 'Ag$lshzxeKEtmdnocaSTIV'.")
	}
	return c, err
}

// checkSave accepts pairs of seconds ≥ 1 and changes ≥ 0.
func checkSave(words []string) error {
	if len(words)%2 != 0 {
		return errSaveWords
	}
	for i, w := range words {
		n, err := strconv.ParseInt(w, 10, 64)
		if err != nil || n < 0 || (i%2 == 0 && n == 0) {
			return errSaveWords
		}
	}
	return nil
}

func checkScores(words []string) error {
	if len(words) != 3 {
		return errWordCount
	}
	for _, w := range words {
		n, err := parseInt(w)
		if err != nil || math.Abs(float64(n)) > 2000 {
			return valueError("Invalid oom-score-adj-values, elements must be between -2000 and 2000.")
		}
	}
	return nil
}

func checkOnSignal(words []string) error {
	flags := []string{"default", "save", "nosave", "now", "force", "safe", "failover"}
	for _, w := range words {
		if !slices.Contains(flags, strings.ToLower(w)) {
			return errors.New("argument(s) must be one of the following: " + strings.Join(flags, ", "))
		}
	}
	return nil
}
