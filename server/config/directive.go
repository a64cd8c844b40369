package config

import (
	"slices"
	"strings"
)

// Directive describes one configuration directive: a row of the directive table.
type Directive struct {
	// Name is the canonical name, in lower case.
	Name string
	// Alias is an alternative name in Redis or Valkey, if any. CONFIG GET returns it too.
	Alias string
	// Default is the default value as written in a file. For a port derived from the client port it is port+N.
	Default string
	// Syntax describes the valid values, for help and documentation.
	Syntax string
	// Doc describes the directive in a sentence or two. Inert rows have none.
	Doc string
	// Own marks a directive that only Kindred has.
	Own bool
	// Inert marks a directive that is stored but has no effect: it configures a part of Redis that Kindred does not
	// have.
	Inert bool
	// Mutable marks a directive that CONFIG SET may change.
	Mutable bool
	// Secret marks a value that must not be printed.
	Secret bool

	multi   bool // takes several words, see kind
	unset   bool // leaves no trace in a Config until it is given
	gathers bool // repeated lines accumulate; an empty word resets the value
	// hidden makes CONFIG GET return an empty value.
	hidden bool
	// caveat and persistence apply to inert rows; see inert.
	caveat      string
	persistence bool
	// set parses words into the field of c. On an error c is unchanged.
	set func(c *Config, words []string) error
	// text formats the value for CONFIG GET.
	text func(c *Config) string
	// short formats the value for a file.
	short func(c *Config) string
}

// row makes the directive for a field of Config. Wrappers such as mutable set further properties.
func row[T any](name, value string, k kind[T], field func(*Config) *T, doc string) Directive {
	d := Directive{Name: name, Default: value, Syntax: k.syntax, Doc: doc, multi: k.multi}
	d.set = func(c *Config, words []string) error {
		v, err := k.parse(words, *field(c))
		if err == nil {
			*field(c) = v
		}
		return err
	}
	d.text = func(c *Config) string { return k.format(*field(c)) }
	d.short = d.text
	if k.short != nil {
		d.short = func(c *Config) string { return k.short(*field(c)) }
	}
	return d
}

// assign checks the number of words from a file or flag, and sets the value. A multi-word directive also accepts a
// single space-separated word.
func (d *Directive) assign(c *Config, words []string) error {
	switch {
	case d.multi && len(words) == 1 && words[0] != "":
		split, err := SplitLine(words[0])
		if err != nil {
			return err
		}
		words = split
	case d.multi && len(words) == 0, !d.multi && len(words) != 1:
		return errWordCount
	}
	return d.set(c, words)
}

// words splits a value as text and short print it.
func (d *Directive) words(value string) []string {
	if !d.multi || value == "" {
		return []string{value}
	}
	return strings.Fields(value)
}

func (d *Directive) defaultWords() []string { return d.words(d.Default) }

// line formats the directive and its value in c as a line of a file.
func (d *Directive) line(c *Config) string {
	words := d.words(d.short(c))
	if d.multi && len(words) == 1 && strings.ContainsAny(words[0], `"'`) {
		words[0] = quoteWord(words[0]) // assign splits a single word once more
	}
	return joinWords(append([]string{d.Name}, words...))
}

// table holds every directive, sorted by name. It is never written to.
var table = func() []Directive {
	all := slices.Concat(ownRows(), redisRows(), tlsRows(), announceRows(), meterRows(), inertRows())
	slices.SortFunc(all, func(a, b Directive) int { return strings.Compare(a.Name, b.Name) })
	return all
}()

// byName finds rows by name and alias. It is never written to.
var byName = func() map[string]*Directive {
	names := make(map[string]*Directive)
	for i := range table {
		d := &table[i]
		names[d.Name] = d
		if d.Alias != "" {
			names[d.Alias] = d
		}
	}
	return names
}()

// sortedNames are the keys of byName. It is never written to.
var sortedNames = func() []string {
	names := make([]string, 0, len(byName))
	for name := range byName {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}()

// Directives lists all directives, sorted by name. The caller may change the slice.
func Directives() []Directive { return slices.Clone(table) }

// Lookup finds a directive by its name or alias, ignoring case.
func Lookup(name string) (Directive, bool) {
	d, ok := lookup(name)
	if !ok {
		return Directive{}, false
	}
	return *d, true
}

func lookup(name string) (*Directive, bool) {
	d, ok := byName[strings.ToLower(name)]
	return d, ok
}
