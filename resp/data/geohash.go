package data

import "math"

// This file implements the computations of Redis's geo commands: positions as sorted-set scores, distances, and the
// score ranges to search for nearby members. It matches Redis to the last bit of a score, and in the order of results.
//
// A position is a 52-bit geohash (Morton, 1966; Niemeyer, 2008): longitude and latitude in 26 bits each, interleaved
// with the longitude in the odd bits. A prefix of the bits is therefore a rectangular cell, which is one range of
// scores. A search covers the cell of its center and the eight neighbors.

// The bounds of positions. Latitudes end where a square Mercator map does.
const (
	maxLongitude = 180
	maxLatitude  = 85.05112878
)

// geoPosition is a location on earth, in degrees.
type geoPosition struct{ Longitude, Latitude float64 }

// Valid reports whether the position is within bounds.
func (p geoPosition) Valid() bool {
	return p.Longitude >= -maxLongitude && p.Longitude <= maxLongitude && p.Latitude >= -maxLatitude &&
		p.Latitude <= maxLatitude
}

const (
	// geohashBits is the number of bits of a coordinate in a score.
	geohashBits = 26
	// earthRadius is in meters.
	earthRadius = 6372797.560856
)

// Score encodes the position as a sorted-set score.
func (p geoPosition) Score() float64 { return float64(geoCellAt(p, geohashBits, maxLatitude).hash()) }

// positionAt decodes a score to the center of its cell. Every score decodes to some position.
func positionAt(score float64) geoPosition {
	area := geoCellOf(geohashOf(score), geohashBits).area()
	return geoPosition{
		clamp((area.west+area.east)/2, maxLongitude),
		clamp((area.south+area.north)/2, maxLatitude),
	}
}

// geohashOf converts a score to a geohash. The result is arbitrary but deterministic for scores that are not geohashes.
func geohashOf(score float64) uint64 {
	switch {
	case score >= 1<<63:
		return 1 << 63
	case score <= -1<<63:
		return 1 << 63
	default:
		return uint64(int64(score))
	}
}

func clamp(x, limit float64) float64 { return max(-limit, min(limit, x)) }

// geohashAlphabet holds the base-32 digits of a geohash string.
const geohashAlphabet = "0123456789bcdefghjkmnpqrstuvwxyz"

// geohashDigits is the length of a geohash string. As in Redis, ten digits encode the top 50 bits and the last is
// always 0.
const geohashDigits = 11

// Text returns the position's standard geohash string, whose latitudes extend to the poles.
func (p geoPosition) Text() string {
	hash := geoCellAt(p, geohashBits, 90).hash()
	text := make([]byte, geohashDigits)
	for i := range text {
		digit := uint64(0)
		if i < geohashDigits-1 {
			digit = hash >> (2*geohashBits - 5*(i+1)) & 31
		}
		text[i] = geohashAlphabet[digit]
	}
	return string(text)
}

// toRadians rounds its result. In a fused multiply-add, the difference of two equal angles would not be 0.
func toRadians(degrees float64) float64 { return float64(degrees * (math.Pi / 180)) }

func toDegrees(radians float64) float64 { return radians / (math.Pi / 180) }

// Distance returns the great-circle distance in meters, by the haversine formula.
func (p geoPosition) Distance(o geoPosition) float64 {
	v := math.Sin((toRadians(o.Longitude) - toRadians(p.Longitude)) / 2)
	if v == 0 {
		return latitudeDistance(p.Latitude, o.Latitude)
	}
	from, to := toRadians(p.Latitude), toRadians(o.Latitude)
	u := math.Sin((to - from) / 2)
	// The conversions prevent fused multiply-add, which would make results differ between nodes.
	a := float64(u*u) + float64(math.Cos(from)*math.Cos(to)*v*v)
	return 2 * earthRadius * math.Asin(math.Sqrt(a))
}

// latitudeDistance returns the distance in meters between two latitudes.
func latitudeDistance(from, to float64) float64 {
	return earthRadius * math.Abs(toRadians(to)-toRadians(from))
}
