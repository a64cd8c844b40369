package data

import (
	"math"
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// Positions are members of sorted sets, with geohashes as scores. If a search with STORE has both keys in one slot, it
// runs on one coordinator as kindred.geostore, whose keys are adjacent arguments. Otherwise kindred.geofind searches
// the source and kindred.ranked stores the result.

// GEOADD key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]
func geoAdd(c *command.Call) {
	rules := geoAddRules(c.Args)
	rest := c.Args[rules.pairs:]
	if len(rest)%3 != 0 || len(rest) == 0 || (rules.nx && rules.xx) {
		c.Fail(command.ErrSyntax)
		return
	}
	var list []scoreOf
	for ; len(rest) > 0; rest = rest[3:] {
		p, failure := parsePosition(rest[0], rest[1])
		if failure != "" {
			c.Fail(failure)
			return
		}
		list = append(list, scoreOf{rest[2], p.Score()})
	}
	addScores(c, rules, list)
}

func geoAddRules(args [][]byte) additionRules {
	r := additionRules{pairs: 2}
	for ; r.pairs < len(args); r.pairs++ {
		switch word := args[r.pairs]; {
		case command.EqualFold(word, "nx"):
			r.nx = true
		case command.EqualFold(word, "xx"):
			r.xx = true
		case command.EqualFold(word, "ch"):
			r.ch = true
		default:
			return r
		}
	}
	return r
}

// geoAddMode: with NX the reply depends on the previous state.
func geoAddMode(args [][]byte) cluster.Mode {
	if geoAddRules(args).nx {
		return changes
	}
	return repeatable
}

// GEODIST key member1 member2 [M | KM | FT | MI]
func geoDist(c *command.Call) {
	unit := 1.0
	switch failure := ""; {
	case len(c.Args) > 5:
		c.Fail(command.ErrSyntax)
		return
	case len(c.Args) == 5:
		unit, failure = parseUnit(c.Args[4])
		if failure != "" {
			c.Fail(failure)
			return
		}
	}
	o, ok := read(c, c.Key(1), object.ZSet)
	if !ok {
		return
	}
	from, present := kind.Score(o, c.Args[2])
	to, also := kind.Score(o, c.Args[3])
	if !present || !also {
		c.Reply.Null()
		return
	}
	distance(c, positionAt(from).Distance(positionAt(to))/unit)
}

// distance replies with a number of four decimals.
func distance(c *command.Call, d float64) {
	scaled := int64(math.RoundToEven(d * 1e4))
	c.Reply.BulkString(strconv.FormatInt(scaled/1e4, 10) + "." + strconv.FormatInt(1e4+scaled%1e4, 10)[1:])
}

// GEOHASH key [member ...]
func geoHash(c *command.Call) {
	positions(c, func(p geoPosition) { c.Reply.BulkString(p.Text()) }, c.Reply.Null)
}

// GEOPOS key [member ...]
func geoPos(c *command.Call) {
	positions(c, func(p geoPosition) { position(c, p) }, c.Reply.NullArray)
}

// positions replies for each member with its position, or that there is none.
func positions(c *command.Call, with func(geoPosition), none func()) {
	o, ok := read(c, c.Key(1), object.ZSet)
	if !ok {
		return
	}
	c.Reply.Array(len(c.Args) - 2)
	for _, member := range c.Args[2:] {
		if score, present := kind.Score(o, member); present {
			with(positionAt(score))
		} else {
			none()
		}
	}
}

func position(c *command.Call, p geoPosition) {
	c.Reply.Array(2)
	degrees(c, p.Longitude)
	degrees(c, p.Latitude)
}

// degrees replies with a number of up to 17 decimals.
func degrees(c *command.Call, x float64) {
	text := strconv.FormatFloat(x, 'f', 17, 64)
	text = strings.TrimRight(strings.TrimRight(text, "0"), ".")
	if text == "-0" {
		text = "0"
	}
	if c.Reply.Proto == 3 {
		c.Reply.Raw([]byte("," + text + "\r\n"))
		return
	}
	c.Reply.BulkString(text)
}

// searchPositions runs a search. args begin with the key, which is argument i of the call. On failure it writes the
// error reply.
func searchPositions(c *command.Call, i int, name []byte, args [][]byte) (q geoQuery, list []geoMatch, ok bool) {
	form := geoForms[strings.ToLower(string(name))]
	o, ok := read(c, c.Key(i), object.ZSet)
	if !ok {
		return q, nil, false
	}
	g := geoArgs{name: name, form: form, args: args, o: o}
	q, failure := g.parse()
	if failure != "" {
		c.Fail(failure)
		return q, nil, false
	}
	return q, q.in(o), true
}

// GEORADIUS key longitude latitude radius M|KM|FT|MI [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC |
// DESC], GEORADIUSBYMEMBER key member radius …, and GEOSEARCH key FROMMEMBER member | FROMLONLAT longitude latitude
// BYRADIUS radius unit | BYBOX width height unit …
func geoSearch(c *command.Call) {
	q, list, ok := searchPositions(c, 1, c.Args[0], c.Args[1:])
	if !ok {
		return
	}
	fields := 1
	for _, with := range []bool{q.distances, q.hashes, q.coordinates} {
		if with {
			fields++
		}
	}
	c.Reply.Array(len(list))
	for i := range list {
		f := &list[i]
		if fields > 1 {
			c.Reply.Array(fields)
		}
		c.Reply.BulkString(f.member)
		if q.distances {
			distance(c, f.distance)
		}
		if q.hashes {
			c.Reply.Int(int64(f.score))
		}
		if q.coordinates {
			position(c, f.position)
		}
	}
}

// scored is what a search stores.
func (q *geoQuery) scored(list []geoMatch) []scoredMember {
	out := make([]scoredMember, len(list))
	for i, f := range list {
		out[i] = scoredMember{f.member, f.score}
		if q.storesDistances {
			out[i].score = f.distance
		}
	}
	return out
}

// GEOSEARCHSTORE destination source …, both keys in one slot.
func geoSearchStore(c *command.Call) {
	if q, list, ok := searchPositions(c, 2, c.Args[0], c.Args[2:]); ok {
		storeFound(c, q.scored(list))
	}
}

// storeFound stores the result of a search in the call's first key. Unlike in ZUNIONSTORE, each member counts as a
// change.
func storeFound(c *command.Call, list []scoredMember) {
	storeScored(c, c.Key(1), list)
	countChanges(c, c.Key(1), len(list))
}

// geoTarget is the argument that names the key in which GEORADIUS or GEORADIUSBYMEMBER stores what it finds, 0 when it
// stores nothing.
func geoTarget(args [][]byte) (at int) {
	for i := 1 + geoForms[strings.ToLower(string(args[0]))].options; i+1 < len(args); i++ {
		switch {
		case command.EqualFold(args[i], "store") || command.EqualFold(args[i], "storedist"):
			i++
			at = i
		case command.EqualFold(args[i], "count"):
			i++
		}
	}
	return at
}

func geoStores(args [][]byte) bool { return geoTarget(args) > 0 }

// GEORADIUS and GEORADIUSBYMEMBER … STORE | STOREDIST key
func geoRadiusStore(r *command.Request) {
	to, from := r.Args[geoTarget(r.Args)], r.Args[1]
	write := r.Command(append([][]byte{[]byte("kindred.geostore"), to, from, r.Args[0]}, r.Args[2:]...)...)
	if r.ExecuteAll([]*cluster.Command{write}) {
		r.Reply.Raw(write.Reply)
	}
}

// searchNamed runs a search on behalf of another command, whose name follows the key at argument i.
func searchNamed(c *command.Call, i int) (list []scoredMember, ok bool) {
	name := c.Args[i+1]
	form, known := geoForms[strings.ToLower(string(name))]
	args := append([][]byte{c.Args[i]}, c.Args[i+2:]...)
	if !known || len(args) < form.options {
		c.Fail(command.ErrSyntax)
		return nil, false
	}
	q, result, ok := searchPositions(c, i, name, args)
	return q.scored(result), ok
}

// kindred.geostore destination source name …
func storeSearch(c *command.Call) {
	if list, ok := searchNamed(c, 2); ok {
		storeFound(c, list)
	}
}

// kindred.geofind source name … → member, score …
func exportSearch(c *command.Call) {
	list, ok := searchNamed(c, 1)
	if !ok {
		return
	}
	writeScores(c, func(yield func(string, float64) bool) {
		for _, m := range list {
			if !yield(m.member, m.score) {
				return
			}
		}
	})
}
