package coordinator

import "github.com/kindredkv/kindred/engine"

// DryRunner is a Runner that can run commands without side effects: see engine.DryRuns.
type DryRunner interface {
	// DryRun returns a function that reads and writes as Run does, or nil if the command has none.
	DryRun(c *Command) func(*engine.Access)
}

// AddDryRuns adds the command's dry run, or else its keys.
func (c *Command) AddDryRuns(to *engine.DryRuns, runner Runner) {
	if runner, ok := runner.(DryRunner); ok && c.FirstKey < len(c.Args) && !c.Large() {
		if run := runner.DryRun(c); run != nil {
			to.Add(c.Key(c.FirstKey), run)
			return
		}
	}
	for key := range c.Keys {
		to.AddKey(key)
	}
}

// DryRuns implements engine.DryRunner.
func (o *op) DryRuns(to *engine.DryRuns) {
	if o.FallbackFor == nil {
		o.command.AddDryRuns(to, o.b.c.Runner)
		return
	}
	for key := range o.command.Keys {
		to.AddHint(key)
	}
}

// DryRuns implements engine.DryRunner.
func (o *standaloneOp) DryRuns(to *engine.DryRuns) { o.command.AddDryRuns(to, o.c.Runner) }

// DryRuns implements engine.DryRunner.
func (m *merge) DryRuns(to *engine.DryRuns) { to.Add(m.key, m.Run) }

// DryRuns implements engine.DryRunner.
func (k *incomingHint) DryRuns(to *engine.DryRuns) { to.AddHint(k.key) }

// DryRuns implements engine.DryRunner.
func (i *incoming) DryRuns(to *engine.DryRuns) {
	to.Add(i.key, func(access *engine.Access) {
		if i.delta != nil {
			access.Apply(i.key, i.delta, nil)
		} else {
			access.Merge(i.key, i.object)
		}
	})
}
