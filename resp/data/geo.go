package data

import "github.com/kindredkv/kindred/resp/command"

// geoSearchUsage is the syntax of the area that GEOSEARCH searches, and of the order and number of results.
const geoSearchUsage = "((FROMMEMBER <member>|FROMLONLAT (<longitude> <latitude>)) " +
	"(BYRADIUS <radius> (M|KM|FT|MI)|BYBOX <width> <height> (M|KM|FT|MI))|" +
	"BYPOLYGON <num-vertices> <longitude> <latitude> <longitude> <latitude> (<longitude> <latitude>) ...) " +
	"[ASC|DESC] [COUNT <count> [ANY]]"

// GeoSpecs returns the commands on positions.
func GeoSpecs() []command.Spec {
	access := []command.KeyFlags{command.KeyRO | command.KeyAccess}
	const (
		search = "O(N+log(M)) where N is the number of members in the rectangles around the shape and M the number " +
			"of those inside it."
		since = "3.2.0"
	)
	radius := func(name string, arity int, instead, summary string) command.Spec {
		return command.Spec{
			Name: name, Arity: arity, Flags: command.WriteFlag | command.DenyOOM | command.MovableKeys,
			KeyFlags: []command.KeyFlags{
				command.KeyRO | command.KeyAccess, command.KeyOW | command.KeyUpdate, command.KeyOW | command.KeyUpdate,
			},
			StoreFrom: -arity, Target: geoTarget, Since: since, Complexity: search, Mode: reads, Run: geoSearch,
			NeedsMayWait: geoStores, MayWait: geoRadiusStore,
			Summary: summary, Deprecated: instead, DeprecatedSince: "6.2.0",
		}
	}
	reading := func(name string, arity int, first, instead, summary string) command.Spec {
		s := command.Spec{
			Name: name, Arity: arity, Flags: command.ReadOnly, KeyFlags: access, Since: first, Complexity: search,
			Mode: reads, Run: geoSearch,
			Summary: summary,
		}
		if instead != "" {
			s.Deprecated, s.DeprecatedSince = instead, "6.2.0"
		}
		return s
	}
	specs := []command.Spec{
		{
			Name: "geoadd", InPlace: true, Usage: "<key> [NX|XX] [CH] (<longitude> <latitude> <member>) ...",
			Arity: -5, Flags: command.WriteFlag | command.DenyOOM,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate}, Since: since, ModeOf: geoAddMode,
			Run:        geoAdd,
			Complexity: "O(log(N)) for each item added, where N is the number of elements in the sorted set.",
			Summary:    "Adds one or more members to a geospatial index. The key is created if it doesn't exist.",
		},
		{
			Name: "geodist", InPlace: true, Usage: "<key> <member1> <member2> [M|KM|FT|MI]",
			Arity: -4, Flags: command.ReadOnly, KeyFlags: access, Since: since, Complexity: "O(1)",
			Mode: readsCells, Run: geoDist,
			Summary: "Returns the distance between two members of a geospatial index.",
		},
		{
			Name: "geohash", InPlace: true, Usage: "<key> [<member> ...]",
			Arity: -2, Flags: command.ReadOnly, KeyFlags: access, Since: since, Mode: readsCells, Run: geoHash,
			Complexity: "O(1) for each member requested.",
			Summary:    "Returns members from a geospatial index as geohash strings.",
		},
		{
			Name: "geopos", InPlace: true, Usage: "<key> [<member> ...]",
			Arity: -2, Flags: command.ReadOnly, KeyFlags: access, Since: since, Mode: readsCells, Run: geoPos,
			Complexity: "O(1) for each member requested.",
			Summary:    "Returns the longitude and latitude of members from a geospatial index.",
		},
		radius("georadius", -6, "`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` argument",
			"Queries a geospatial index for members within a distance from a coordinate, optionally stores the "+
				"result.").
			WithUsage("<key> <longitude> <latitude> <radius> (M|KM|FT|MI) [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT " +
				"<count> [ANY]] [ASC|DESC] [STORE <key>] [STOREDIST <key>]"),
		radius("georadiusbymember", -5,
			"`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` and `FROMMEMBER` arguments",
			"Queries a geospatial index for members within a distance from a member, optionally stores the result.").
			WithUsage("<key> <member> <radius> (M|KM|FT|MI) [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT <count> [ANY]] " +
				"[ASC|DESC] [STORE <key>] [STOREDIST <key>]"),
		reading("georadius_ro", -6, "3.2.10", "`GEOSEARCH` with the `BYRADIUS` argument",
			"Returns members from a geospatial index that are within a distance from a coordinate.").
			WithUsage("<key> <longitude> <latitude> <radius> (M|KM|FT|MI) [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT " +
				"<count> [ANY]] [ASC|DESC]"),
		reading("georadiusbymember_ro", -5, "3.2.10", "`GEOSEARCH` with the `BYRADIUS` and `FROMMEMBER` arguments",
			"Returns members from a geospatial index that are within a distance from a member.").
			WithUsage("<key> <member> <radius> (M|KM|FT|MI) [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT <count> [ANY]] " +
				"[ASC|DESC]"),
		reading("geosearch", -7, "6.2.0", "",
			"Queries a geospatial index for members inside a box, a circle or a polygon.").
			WithUsage("<key> " + geoSearchUsage + " [WITHCOORD] [WITHDIST] [WITHHASH]"),
		{
			Name: "geosearchstore", Usage: "<destination> <source> " + geoSearchUsage + " [STOREDIST]",
			Arity: -8, Flags: command.WriteFlag | command.DenyOOM, FirstKey: 1, LastKey: 2, KeyStep: 1,
			Since: "6.2.0", Complexity: search,
			KeyFlags: []command.KeyFlags{command.KeyOW | command.KeyUpdate, command.KeyRO | command.KeyAccess},
			Mode:     changes, Run: geoSearchStore,
			Summary: "Queries a geospatial index for members inside a box, a circle or a polygon, stores the result.",
		},
	}
	for i := range specs {
		s := &specs[i]
		s.Category, s.Group = command.CatGeo, "geo"
		if s.FirstKey == 0 {
			s.FirstKey, s.LastKey, s.KeyStep = 1, 1, 1
		}
	}
	return specs
}
