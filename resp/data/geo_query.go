package data

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// geoForm describes the syntax of one search command.
type geoForm struct {
	// options is the number of arguments, the key's included, before the options: 5 for a position, a radius and a
	// unit, 4 for a member in place of the position, 1 when the shape is given by options.
	options int
	// mayStore allows the options STORE key and STOREDIST key. stores is set if the destination is a fixed argument.
	mayStore, stores bool
}

var geoForms = map[string]geoForm{
	"georadius":            {options: 5, mayStore: true},
	"georadius_ro":         {options: 5},
	"georadiusbymember":    {options: 4, mayStore: true},
	"georadiusbymember_ro": {options: 4},
	"geosearch":            {options: 1},
	"geosearchstore":       {options: 1, stores: true},
}

// geoQuery is a search.
type geoQuery struct {
	shape                          geoShape
	distances, hashes, coordinates bool
	any                            bool
	order                          int // 1 nearest first, -1 farthest first, 0 unsorted
	count                          int64
	stores                         bool // the result goes to a key
	storesDistances                bool

	fromMember, fromLonLat, byRadius, byBox, byPolygon bool
}

// geoArgs reads the arguments of a search one after the other.
type geoArgs struct {
	name []byte // of the command, as the client has written it
	form geoForm
	args [][]byte // from the key on
	o    *object.Object
}

// parse parses a search. g.o is nil if the key does not exist.
func (g *geoArgs) parse() (q geoQuery, failure string) {
	q.shape.Unit, q.stores = 1, g.form.stores
	switch at := g.args; {
	case g.form.options == 5:
		q.shape.Center, failure = parsePosition(at[1], at[2])
		if failure == "" {
			q.shape.Radius, q.shape.Unit, failure = parseRadius(at[3], at[4])
		}
	case g.form.options == 4 && g.o != nil:
		q.shape.Center, failure = g.member(at[1])
		if failure == "" {
			q.shape.Radius, q.shape.Unit, failure = parseRadius(at[2], at[3])
		}
	}
	for rest := g.args[min(g.form.options, len(g.args)):]; failure == "" && len(rest) > 0; {
		used := 0
		used, failure = g.option(&q, rest)
		if failure == "" {
			rest = rest[used:]
		}
	}
	if failure == "" {
		failure = g.check(&q)
	}
	if q.count != 0 && q.order == 0 && !q.any {
		q.order = 1
	}
	return q, failure
}

// option reads one option and returns the number of its arguments.
func (g *geoArgs) option(q *geoQuery, rest [][]byte) (used int, failure string) {
	word, more, searches := rest[0], len(rest)-1, g.form.options == 1
	switch {
	case command.EqualFold(word, "withdist"):
		q.distances = true
	case command.EqualFold(word, "withhash"):
		q.hashes = true
	case command.EqualFold(word, "withcoord"):
		q.coordinates = true
	case command.EqualFold(word, "any"):
		q.any = true
	case command.EqualFold(word, "asc"):
		q.order = 1
	case command.EqualFold(word, "desc"):
		q.order = -1
	case command.EqualFold(word, "count") && more >= 1:
		var ok bool
		q.count, ok = wire.ParseInt(rest[1])
		if !ok {
			return 0, command.ErrNotInteger
		}
		if q.count <= 0 {
			return 0, "ERR COUNT must be > 0"
		}
		return 2, ""
	case g.form.mayStore && more >= 1 && (command.EqualFold(word, "store") || command.EqualFold(word, "storedist")):
		q.stores, q.storesDistances = true, command.EqualFold(word, "storedist")
		return 2, ""
	case g.form.stores && command.EqualFold(word, "storedist"):
		q.storesDistances = true
	case searches:
		return g.shapeOption(q, rest)
	default:
		return 0, command.ErrSyntax
	}
	return 1, ""
}

// shapeOption reads an option that says where to search.
func (g *geoArgs) shapeOption(q *geoQuery, rest [][]byte) (used int, failure string) {
	word, more := rest[0], len(rest)-1
	switch {
	case q.byPolygon: // it has its own center
		return 0, command.ErrSyntax
	case command.EqualFold(word, "bypolygon") && more >= 2 && !q.fromMember && !q.fromLonLat && !q.byRadius && !q.byBox:
		vertices, failure := parseVertices(rest[1:])
		q.byPolygon, q.shape = true, polygonShape(vertices)
		return 2 + 2*len(vertices), failure
	case command.EqualFold(word, "frommember") && more >= 1 && !q.fromLonLat:
		q.fromMember = true
		if g.o != nil {
			q.shape.Center, failure = g.member(rest[1])
		}
		return 2, failure
	case command.EqualFold(word, "fromlonlat") && more >= 2 && !q.fromMember:
		q.fromLonLat = true
		q.shape.Center, failure = parsePosition(rest[1], rest[2])
		return 3, failure
	case command.EqualFold(word, "byradius") && more >= 2 && !q.byBox:
		q.byRadius = true
		q.shape.Radius, q.shape.Unit, failure = parseRadius(rest[1], rest[2])
		return 3, failure
	case command.EqualFold(word, "bybox") && more >= 3 && !q.byRadius:
		q.byBox, q.shape.Box = true, true
		q.shape.Width, q.shape.Height, q.shape.Unit, failure = parseBox(rest[1], rest[2], rest[3])
		return 4, failure
	default:
		return 0, command.ErrSyntax
	}
}

// check reports options that do not go together.
func (g *geoArgs) check(q *geoQuery) string {
	searches := g.form.options == 1 && !q.byPolygon
	switch {
	case q.stores && (q.distances || q.hashes || q.coordinates):
		with := "STORE option in GEORADIUS"
		if g.form.stores {
			with = "GEOSEARCHSTORE"
		}
		return "ERR " + with + " is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
	case searches && !q.fromMember && !q.fromLonLat:
		return "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + command.Quoted(g.name)
	case searches && !q.byRadius && !q.byBox:
		return "ERR exactly one of BYRADIUS and BYBOX can be specified for " + command.Quoted(g.name)
	case q.any && q.count == 0:
		return "ERR the ANY argument requires COUNT argument"
	}
	return ""
}

func (g *geoArgs) member(name []byte) (geoPosition, string) {
	score, ok := kind.Score(g.o, name)
	if !ok {
		return geoPosition{}, "ERR could not decode requested zset member"
	}
	return positionAt(score), ""
}

func parsePosition(longitude, latitude []byte) (p geoPosition, failure string) {
	var ok, also bool
	p.Longitude, ok = kind.ParseScore(longitude)
	p.Latitude, also = kind.ParseScore(latitude)
	switch {
	case !ok || !also:
		return p, errNoFloat
	case !p.Valid():
		// An infinity is inf, as in C.
		pair := strings.ToLower(strings.ReplaceAll(fmt.Sprintf("%f,%f", p.Longitude, p.Latitude), "+", ""))
		return p, "ERR invalid longitude,latitude pair " + pair
	}
	return p, ""
}

// parseVertices reads the number of vertices of a polygon and their positions, which more arguments may follow.
func parseVertices(args [][]byte) (vertices []geoPosition, failure string) {
	n, ok := wire.ParseInt(args[0])
	switch {
	case !ok || n != int64(int32(n)):
		return nil, "ERR invalid number of vertices"
	case n < 3 || n > int64(len(args)-1)/2:
		return nil, "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices"
	}
	vertices = make([]geoPosition, n)
	for i := range vertices {
		vertices[i], failure = parsePosition(args[1+2*i], args[2+2*i])
		if failure != "" {
			return nil, failure
		}
	}
	return vertices, ""
}

func parseRadius(radius, unit []byte) (n, meters float64, failure string) {
	n, ok := kind.ParseScore(radius)
	switch {
	case !ok:
		return 0, 0, "ERR need numeric radius"
	case n < 0:
		return 0, 0, "ERR radius cannot be negative"
	}
	meters, failure = parseUnit(unit)
	return n, meters, failure
}

func parseBox(width, height, unit []byte) (w, h, meters float64, failure string) {
	var ok, also bool
	w, ok = kind.ParseScore(width)
	h, also = kind.ParseScore(height)
	switch {
	case !ok:
		return 0, 0, 0, "ERR need numeric width"
	case !also:
		return 0, 0, 0, "ERR need numeric height"
	case w < 0 || h < 0:
		return 0, 0, 0, "ERR height or width cannot be negative"
	}
	meters, failure = parseUnit(unit)
	return w, h, meters, failure
}

// parseUnit is the number of meters that a unit has.
func parseUnit(unit []byte) (meters float64, failure string) {
	switch {
	case command.EqualFold(unit, "m"):
		return 1, ""
	case command.EqualFold(unit, "km"):
		return 1000, ""
	case command.EqualFold(unit, "ft"):
		return 0.3048, ""
	case command.EqualFold(unit, "mi"):
		return 1609.34, ""
	}
	return 0, "ERR unsupported unit provided. please use M, KM, FT, MI"
}

// geoMatch is a member that a search has found.
type geoMatch struct {
	member   string
	score    float64
	distance float64 // in the unit
	position geoPosition
}

// in runs the search on a sorted set.
func (q *geoQuery) in(o *object.Object) []geoMatch {
	if o == nil {
		return nil
	}
	enough := int64(0)
	if q.any {
		enough = q.count
	}
	var out []geoMatch
	for _, r := range q.shape.Ranges() {
		spots := kind.RangeOfScores(kind.Reach[float64]{At: r.From}, kind.Reach[float64]{At: r.Below, Excluded: true})
		for s := range kind.Between(o, object.ZSet, spots, false, 0, -1) {
			pos := positionAt(s.Score())
			if d, ok := q.shape.Distance(pos); ok {
				out = append(out, geoMatch{s.Member(), s.Score(), d / q.shape.Unit, pos})
			}
			if enough > 0 && int64(len(out)) == enough {
				return q.ordered(out)
			}
		}
	}
	return q.ordered(out)
}

func (q *geoQuery) ordered(list []geoMatch) []geoMatch {
	if q.order != 0 {
		sortInDirection(list, q.order < 0, func(m geoMatch) uint64 { return kind.ScoreKey(m.distance) },
			func(a, b geoMatch) int { return cmp.Compare(a.distance, b.distance) })
	}
	if q.count > 0 && q.count < int64(len(list)) {
		list = list[:q.count]
	}
	return list
}
