// Package geo implements the computations of Redis's geo commands: positions as sorted-set scores, distances, and the
// score ranges to search for nearby members. It matches Redis to the last bit of a score, and in the order of results.
//
// A position is a 52-bit geohash (Morton, 1966; Niemeyer, 2008): longitude and latitude in 26 bits each, interleaved
// with the longitude in the odd bits. A prefix of the bits is therefore a rectangular cell, which is one range of
// scores. A search covers the cell of its center and the eight neighbors.
package geo

import "math"

// The bounds of positions. Latitudes end where a square Mercator map does.
const (
	MaxLongitude = 180
	MaxLatitude  = 85.05112878
)

// Position is a location on earth, in degrees.
type Position struct{ Longitude, Latitude float64 }

// Valid reports whether the position is within bounds.
func (p Position) Valid() bool {
	return p.Longitude >= -MaxLongitude && p.Longitude <= MaxLongitude && p.Latitude >= -MaxLatitude &&
		p.Latitude <= MaxLatitude
}

const (
	// bits is the number of bits of a coordinate in a score.
	bits = 26
	// earthRadius is in meters.
	earthRadius = 6372797.560856
)

// Score encodes the position as a sorted-set score.
func (p Position) Score() float64 { return float64(cellAt(p, bits, MaxLatitude).hash()) }

// At decodes a score to the center of its cell. Every score decodes to some position.
func At(score float64) Position {
	area := cellOf(hashOf(score), bits).area()
	return Position{
		clamp((area.west+area.east)/2, MaxLongitude),
		clamp((area.south+area.north)/2, MaxLatitude),
	}
}

// hashOf converts a score to a geohash. The result is arbitrary but deterministic for scores that are not geohashes.
func hashOf(score float64) uint64 {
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

// alphabet holds the base-32 digits of a geohash string.
const alphabet = "0123456789bcdefghjkmnpqrstuvwxyz"

// textDigits is the length of a geohash string. As in Redis, ten digits encode the top 50 bits and the last is always
// 0.
const textDigits = 11

// Text returns the position's standard geohash string, whose latitudes extend to the poles.
func (p Position) Text() string {
	hash := cellAt(p, bits, 90).hash()
	text := make([]byte, textDigits)
	for i := range text {
		digit := uint64(0)
		if i < textDigits-1 {
			digit = hash >> (2*bits - 5*(i+1)) & 31
		}
		text[i] = alphabet[digit]
	}
	return string(text)
}

func radians(degrees float64) float64 { return degrees * (math.Pi / 180) }

func degrees(radians float64) float64 { return radians / (math.Pi / 180) }

// Distance returns the great-circle distance in meters, by the haversine formula.
func (p Position) Distance(o Position) float64 {
	v := math.Sin((radians(o.Longitude) - radians(p.Longitude)) / 2)
	if v == 0 {
		return latitudeDistance(p.Latitude, o.Latitude)
	}
	from, to := radians(p.Latitude), radians(o.Latitude)
	u := math.Sin((to - from) / 2)
	// The conversions prevent fused multiply-add, which would make results differ between nodes.
	a := float64(u*u) + float64(math.Cos(from)*math.Cos(to)*v*v)
	return 2 * earthRadius * math.Asin(math.Sqrt(a))
}

// latitudeDistance returns the distance in meters between two latitudes.
func latitudeDistance(from, to float64) float64 {
	return earthRadius * math.Abs(radians(to)-radians(from))
}
