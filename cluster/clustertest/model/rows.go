package model

import (
	"math/rand/v2"
	"slices"
	"strconv"
)

// kind is the data type of a script's keys.
type kind uint8

const (
	anything kind = iota // a row for keys of every kind
	text
	hash
	set
	scores
	list
	sketch
	geo
	stream
	kinds
)

// row describes one command.
type row struct {
	name string
	kind kind
	// draw generates the arguments after the name. If it is nil, the only argument is a key.
	draw func(*Script) []string
	// run applies the command to the model and returns Redis's reply.
	run func(*call) string
	// group is the number of words per element of an unordered reply, or 0 if the order matters.
	group int
	reads bool
	// chooses means that the command picks a member at random, which only its reply identifies.
	chooses bool
}

var rows = slices.Concat(keyRows, textRows, bitRows, hashRows, setRows, scoreRows, scoreStoreRows, listRows,
	listMoveRows, sketchRows, streamRows, groupRows)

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
		panic("model: no row for " + name)
	}
	return r
}

// Names returns the commands that scripts use.
func Names() []string {
	var out []string
	for _, r := range rows {
		out = append(out, r.name)
	}
	return out
}

// Script generates the commands of one client on two keys that no other client uses.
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

// Next generates a command, regardless of the state of the keys.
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

// Read generates a read-only command.
func (s *Script) Read() []string { return s.of(s.reads) }

// Last returns the commands that read the complete state of both keys.
func (s *Script) Last() [][]string {
	show := readAll[s.kind]
	return [][]string{
		append([]string{show[0], s.a}, show[1:]...), append([]string{show[0], s.b}, show[1:]...),
		{"ttl", s.a}, {"ttl", s.b},
	}
}

// readAll holds, for each kind, the command that reads a whole key and the arguments that follow the key.
var readAll = [kinds][]string{
	text: {"get"}, hash: {"hgetall"}, set: {"smembers"}, scores: {"zrange", "0", "-1", "withscores"},
	list:   {"lrange", "0", "-1"},
	sketch: {"pfcount"}, geo: {"zcard"}, stream: {"xrange", "-", "+"},
}

func (s *Script) of(rows []*row) []string {
	s.count++
	r := rows[s.rng.IntN(len(rows))]
	if r.draw == nil {
		return []string{r.name, s.key()}
	}
	return append([]string{r.name}, r.draw(s)...)
}

// key picks a key, usually the first.
func (s *Script) key() string {
	if s.rng.IntN(5) == 0 {
		return s.b
	}
	return s.a
}

func (s *Script) pick(from ...string) string { return from[s.rng.IntN(len(from))] }

// member picks one of a few members, so that commands interact.
func (s *Script) member() string { return s.pick("a", "b", "c") }

func (s *Script) small() string { return strconv.Itoa(1 + s.rng.IntN(9)) }

// fresh returns a value that no other command of the script uses.
func (s *Script) fresh() string { return "v" + strconv.Itoa(s.count) }

// args generates a key followed by the given arguments.
func args(after ...func(*Script) string) func(*Script) []string {
	return func(s *Script) []string {
		out := []string{s.key()}
		for _, f := range after {
			out = append(out, f(s))
		}
		return out
	}
}

// both generates the two keys in either order, followed by the given arguments.
func both(after ...string) func(*Script) []string {
	return func(s *Script) []string {
		a, b := s.a, s.b
		if s.rng.IntN(3) == 0 {
			a, b = b, a
		}
		return append([]string{a, b}, after...)
	}
}

func word(w string) func(*Script) string { return func(*Script) string { return w } }

func one(of ...string) func(*Script) string { return func(s *Script) string { return s.pick(of...) } }

var (
	member = (*Script).member
	small  = (*Script).small
	fresh  = (*Script).fresh
)
