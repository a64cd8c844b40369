package config

import "math"

// Meters configures the command statistics other than durations.
type Meters struct {
	// RequestLargerThan and ReplyLargerThan are the COMMANDLOG thresholds in bytes; -1 disables logging.
	RequestLargerThan, ReplyLargerThan int64
	// RequestMaxLen and ReplyMaxLen bound its entries.
	RequestMaxLen, ReplyMaxLen int
	// SlotStats counts time and traffic for each slot.
	SlotStats bool
}

func meterRows() []Directive {
	threshold, length := integer[int64](-1, math.MaxInt64), integer[int](0, math.MaxInt64)
	return []Directive{
		mutable(row("commandlog-request-larger-than", "1048576", threshold,
			func(c *Config) *int64 { return &c.Meters.RequestLargerThan },
			"COMMANDLOG records requests of at least this many bytes; -1: none.")),
		mutable(row("commandlog-reply-larger-than", "1048576", threshold,
			func(c *Config) *int64 { return &c.Meters.ReplyLargerThan },
			"COMMANDLOG records commands with replies of at least this many bytes; -1: none.")),
		mutable(row("commandlog-large-request-max-len", "128", length,
			func(c *Config) *int {
				return &c.Meters.RequestMaxLen
			}, "Maximum number of large requests in COMMANDLOG.")),
		mutable(row("commandlog-large-reply-max-len", "128", length,
			func(c *Config) *int { return &c.Meters.ReplyMaxLen }, "Maximum number of large replies in COMMANDLOG.")),
		mutable(row("cluster-slot-stats-enabled", "no", slotStats(),
			func(c *Config) *bool { return &c.Meters.SlotStats },
			"Counts time and traffic of commands for CLUSTER SLOT-STATS. Any of cpu, net and mem also means yes.")),
	}
}

// slotStats also takes the lists of statistics that Redis has.
func slotStats() kind[bool] {
	k, word := yesNo(), enum("no", "yes", "cpu", "net", "mem")
	k.multi = true
	k.parse = func(words []string, _ bool) (on bool, err error) {
		for i := range words {
			w, err := word.parse(words[i:i+1], "")
			if err != nil {
				return false, err
			}
			on = on || w != "no"
		}
		return on, nil
	}
	return k
}
