package admin

import (
	"time"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/throttle"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// hotkeysSessionSpecs returns the subcommands of Redis's HOTKEYS. They are about the commands of this node's clients.
func hotkeysSessionSpecs() []command.Spec {
	sub := func(name string, arity int, usage, summary string, run func(*command.Request)) command.Spec {
		return command.Spec{
			Name: name, Arity: arity, Usage: usage, Summary: summary, MayWait: run,
			Flags: command.Admin | command.NoScript, Tips: []string{"request_policy:special"},
			Group: "server", Since: "8.6.0", Complexity: "O(1)",
		}
	}
	get := sub("get", 2, "", "Returns the keys that have cost most since HOTKEYS START.", hotkeysGet)
	get.Tips = []string{"nondeterministic_output", "request_policy:special", "response_policy:special"}
	return []command.Spec{
		sub("start", -2, "[METRICS <count> [CPU] [NET]] [COUNT <k>] [DURATION <seconds>] [SAMPLE <ratio>] "+
			"[SLOTS <count> <slot> ...]",
			"Starts tracking time and traffic by key. METRICS is required.", hotkeysStart),
		sub("stop", 2, "", "Stops tracking, and keeps the results.", hotkeysStop),
		sub("reset", 2, "", "Drops the results.", hotkeysReset),
		get, command.HelpSpec("8.6.1", "server", 0),
	}
}

// HOTKEYS START METRICS count [CPU] [NET] [COUNT k] [DURATION seconds] [SAMPLE ratio] [SLOTS count slot ...]
func hotkeysStart(r *command.Request) {
	next, failure := parseProfile(r)
	r.Handler.WithProfile(func(p *keyspace.Profile) *keyspace.Profile {
		switch {
		case p != nil && p.Active:
			r.Fail("ERR hotkey tracking session already in progress")
		case failure != "":
			r.Fail("ERR " + failure)
		default:
			next.Active, next.Began = true, r.Handler.Now()
			next.SystemTime, next.UserTime = throttle.CPUTimes()
			r.OK()
			return next
		}
		return p
	})
}

// HOTKEYS STOP → OK, or null when nothing is tracked
func hotkeysStop(r *command.Request) {
	r.Handler.WithProfile(func(p *keyspace.Profile) *keyspace.Profile {
		if p == nil || !p.Active {
			r.Reply.Null()
			return p
		}
		p.Active = false
		r.OK()
		return p
	})
}

// HOTKEYS RESET
func hotkeysReset(r *command.Request) {
	r.Handler.WithProfile(func(p *keyspace.Profile) *keyspace.Profile {
		if p != nil && p.Active {
			r.Fail("ERR hotkey tracking session in progress, stop tracking first")
			return p
		}
		r.OK()
		return nil
	})
}

// HOTKEYS GET → [{tracking-active, ...}], or null without a session
func hotkeysGet(r *command.Request) {
	slots := ownSlots(r)
	r.Handler.WithProfile(func(p *keyspace.Profile) *keyspace.Profile {
		if p == nil {
			r.Reply.Null()
			return nil
		}
		if p.Slots != nil {
			slots = p.Slots
		}
		fields := profileFields{Writer: resp.Writer{Proto: r.Reply.Proto}}
		fields.number("tracking-active", int64(flag(p.Active)))
		fields.number("sample-ratio", p.Sample)
		fields.slots("selected-slots", slots)
		fields.totals(p)
		fields.metrics(p)
		r.Reply.Array(1)
		r.Reply.Map(fields.count)
		r.Reply.Raw(fields.Buf)
		return p
	})
}

// profileFields are the fields of HOTKEYS GET, whose number depends on the options.
type profileFields struct {
	resp.Writer
	count int
}

func (f *profileFields) name(name string) {
	f.count++
	f.BulkString(name)
}

func (f *profileFields) number(name string, n int64) {
	f.name(name)
	f.Int(n)
}

// slots writes ranges as [first, last], or as [slot].
func (f *profileFields) slots(name string, set *object.SlotSet) {
	var ranges [][]object.Slot
	for slot := range set.All() {
		if last := len(ranges) - 1; last >= 0 && set.Has(slot-1) {
			ranges[last] = append(ranges[last][:1], slot)
		} else {
			ranges = append(ranges, []object.Slot{slot})
		}
	}
	f.name(name)
	f.Array(len(ranges))
	for _, ends := range ranges {
		f.Array(len(ends))
		for _, slot := range ends {
			f.Int(int64(slot))
		}
	}
}

func (f *profileFields) totals(p *keyspace.Profile) {
	each := func(prefix, suffix string, of func(keyspace.Cost) int64) {
		if p.Slots != nil && p.Sample > 1 {
			f.number(prefix+"sampled-commands-selected-slots"+suffix, of(p.Sampled))
		}
		if p.Slots != nil {
			f.number(prefix+"all-commands-selected-slots"+suffix, of(p.Selected))
		}
		f.number(prefix+"all-commands-all-slots"+suffix, of(p.All))
	}
	each("", "-us", func(c keyspace.Cost) int64 { return c.Time.Microseconds() })
	each("net-bytes-", "", keyspace.Cost.Bytes)
	f.number("collection-start-time-unix-ms", p.Began.UnixMilli())
	f.number("collection-duration-ms", p.Duration.Milliseconds())
}

// metrics writes what was asked for. Sums of samples are scaled up to all commands.
func (f *profileFields) metrics(p *keyspace.Profile) {
	ranking := func(name string, r *keyspace.Ranking, unit int64) {
		top := r.Top(p.Count)
		f.name(name)
		f.Array(2 * len(top))
		for _, key := range top {
			f.BulkString(key.Key)
			f.Int(key.Sum / unit * p.Sample)
		}
	}
	if p.CPU {
		system, user := throttle.CPUTimes()
		f.number("total-cpu-time-user-ms", (user - p.UserTime).Milliseconds())
		f.number("total-cpu-time-sys-ms", (system - p.SystemTime).Milliseconds())
	}
	if p.Net {
		f.number("total-net-bytes", p.ByBytes.Total*p.Sample)
	}
	if p.CPU {
		ranking("by-cpu-time-us", &p.ByTime, int64(time.Microsecond))
	}
	if p.Net {
		ranking("by-net-bytes", &p.ByBytes, 1)
	}
}
