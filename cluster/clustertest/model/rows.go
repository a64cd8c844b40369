package model

import (
	"math/rand/v2"
	"slices"
	"strconv"
)

// kind is what a script's keys hold.
type kind uint8

const (
	anything kind = iota // a row for keys of every kind
	text
	hash
	set
	scores
	list
	sketch
	places
	stream
	kinds
)

// row is one command.
type row struct {
	name string
	kind kind
	// draw gives the arguments behind the name; nil for the key alone.
	draw func(*Script) []string
	// run does to the keys what the command does, and returns Redis's reply.
	run func(*call) string
	// group is of how many words an element of the reply is, where their order means nothing; 0 where it means something.
	group int
	reads bool
	// chooses says that the reply tells which member was taken.
	chooses bool
}

var rows = slices.Concat(keyRows, textRows, bitRows, hashRows, setRows, scoreRows, scoreStoreRows, listRows, listMoveRows, sketchRows, streamRows, groupRows)

var byName = index()

func index() map[string]*row {
	out := map[string]*row{}
	for i := range rows {
		out[rows[i].name] = &rows[i]
	}
	return out
}

func find(name string) *row {
	r := byName[name]
	if r == nil {
		panic("solo: no row for " + name)
	}
	return r
}

// Names are the commands that scripts have.
func Names() []string {
	var out []string
	for _, r := range rows {
		out = append(out, r.name)
	}
	return out
}

// Script draws the commands of one client on two keys that nobody else uses.
type Script struct {
	rng   *rand.Rand
	kind  kind
	a, b  string
	from  []*row // writes of the kind
	reads []*row
	also  []*row // writes of keys of any kind
	count int
}

// NewScript makes a script for two keys.
func NewScript(rng *rand.Rand, a, b string) *Script {
	s := &Script{rng: rng, kind: text + kind(rng.IntN(int(kinds-text))), a: a, b: b}
	for i := range rows {
		switch r := &rows[i]; {
		case r.reads && r.kind == s.kind:
			s.reads = append(s.reads, r)
		case r.reads:
		case r.kind == s.kind:
			s.from = append(s.from, r)
		case r.kind == anything:
			s.also = append(s.also, r)
		}
	}
	return s
}

// Next draws a command. It knows nothing of what the keys hold.
func (s *Script) Next() []string {
	switch x := s.rng.IntN(100); {
	case x < 20:
		return s.Read()
	case x < 80:
		return s.of(s.from)
	default:
		return s.of(s.also)
	}
}

// Read draws a command that changes nothing.
func (s *Script) Read() []string { return s.of(s.reads) }

// Last are the commands that show all that the keys hold.
func (s *Script) Last() [][]string {
	show := showing[s.kind]
	return [][]string{append([]string{show[0], s.a}, show[1:]...), append([]string{show[0], s.b}, show[1:]...), {"ttl", s.a}, {"ttl", s.b}}
}

// showing is, for each kind, the command that shows all of a key, with what stands behind the key.
var showing = [kinds][]string{
	text: {"get"}, hash: {"hgetall"}, set: {"smembers"}, scores: {"zrange", "0", "-1", "withscores"}, list: {"lrange", "0", "-1"},
	sketch: {"pfcount"}, places: {"zcard"}, stream: {"xrange", "-", "+"},
}

func (s *Script) of(rows []*row) []string {
	s.count++
	r := rows[s.rng.IntN(len(rows))]
	if r.draw == nil {
		return []string{r.name, s.key()}
	}
	return append([]string{r.name}, r.draw(s)...)
}

// key is most often the first key.
func (s *Script) key() string {
	if s.rng.IntN(5) == 0 {
		return s.b
	}
	return s.a
}

func (s *Script) pick(from ...string) string { return from[s.rng.IntN(len(from))] }

// member is one of few, so that commands meet.
func (s *Script) member() string { return s.pick("a", "b", "c") }

func (s *Script) small() string { return strconv.Itoa(1 + s.rng.IntN(9)) }

// fresh is a word that no other command of the script has.
func (s *Script) fresh() string { return "v" + strconv.Itoa(s.count) }

// args draws the arguments behind a key.
func args(behind ...func(*Script) string) func(*Script) []string {
	return func(s *Script) []string {
		out := []string{s.key()}
		for _, f := range behind {
			out = append(out, f(s))
		}
		return out
	}
}

// both are two different keys, then what is behind them.
func both(behind ...string) func(*Script) []string {
	return func(s *Script) []string {
		a, b := s.a, s.b
		if s.rng.IntN(3) == 0 {
			a, b = b, a
		}
		return append([]string{a, b}, behind...)
	}
}

func word(w string) func(*Script) string { return func(*Script) string { return w } }

func one(of ...string) func(*Script) string { return func(s *Script) string { return s.pick(of...) } }

var (
	member = (*Script).member
	small  = (*Script).small
	fresh  = (*Script).fresh
)
