package data

import "math"

// geoShape is a search area: a circle, an axis-aligned box or a polygon.
type geoShape struct {
	Center geoPosition
	// Radius is a circle's radius, in Units.
	Radius float64
	// Box is true for a box with sides Width and Height, in Units.
	Box           bool
	Width, Height float64
	// Unit is the length of the unit in meters.
	Unit float64

	polygon polygon // nil for a circle or a box
}

// Distance returns a position's distance from the center in meters, and whether it is inside the shape.
func (s *geoShape) Distance(p geoPosition) (float64, bool) {
	if s.polygon != nil {
		return s.Center.Distance(p), s.polygon.contains(p)
	}
	if !s.Box {
		d := s.Center.Distance(p)
		return d, d <= s.Radius*s.Unit
	}
	if latitudeDistance(p.Latitude, s.Center.Latitude) > s.Height*s.Unit/2 {
		return 0, false
	}
	if p.Distance(geoPosition{s.Center.Longitude, p.Latitude}) > s.Width*s.Unit/2 {
		return 0, false
	}
	return s.Center.Distance(p), true
}

// bounds returns the shape's bounding box.
func (s *geoShape) bounds() geoArea {
	if s.polygon != nil {
		return s.polygon.bounds()
	}
	height, width := s.Unit*s.Radius, s.Unit*s.Radius
	if s.Box {
		height, width = s.Unit*(s.Height/2), s.Unit*(s.Width/2)
	}
	north := toDegrees(height / earthRadius)
	edge := s.Center.Latitude + north // the edge nearer to a pole
	if s.Center.Latitude < 0 {
		edge = s.Center.Latitude - north
	}
	east := toDegrees(width / earthRadius / math.Cos(toRadians(edge)))
	return geoArea{
		west: s.Center.Longitude - east, east: s.Center.Longitude + east,
		south: s.Center.Latitude - north, north: s.Center.Latitude + north,
	}
}

// reach is the distance of the farthest point from the center, in meters.
func (s *geoShape) reach() float64 {
	if s.polygon != nil {
		return s.polygon.reach(s.Center)
	}
	if !s.Box {
		return s.Radius * s.Unit
	}
	return math.Sqrt(float64((s.Width/2)*(s.Width/2))+float64((s.Height/2)*(s.Height/2))) * s.Unit
}

// mercatorMax is half the width of the map at the equator, in meters.
const mercatorMax = 20037726.37

// stepFor estimates the precision in bits at which a cell and its neighbors cover the given distance.
func stepFor(meters, latitude float64) int {
	if meters == 0 {
		return geohashBits
	}
	step := 1
	for ; meters < mercatorMax; meters *= 2 {
		step++
	}
	step -= 2
	switch toward := math.Abs(latitude); { // cells are narrower toward the poles
	case toward > 80:
		step -= 2
	case toward > 66:
		step--
	}
	return max(1, min(geohashBits, step))
}

// Ranges returns the score ranges that contain the members inside the shape, in the order that Redis searches them.
func (s *geoShape) Ranges() []geoRange {
	bounds := s.bounds()
	step := stepFor(s.reach(), s.Center.Latitude)
	center := geoCellAt(s.Center, step, maxLatitude)
	if step > 1 && !center.covers(bounds) {
		step--
		center = geoCellAt(s.Center, step, maxLatitude)
	}
	var out []geoRange
	last := center
	for i, at := range [9][2]int{{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1}} {
		if step >= 2 && center.skipsNeighbor(bounds, at[0], at[1]) {
			continue
		}
		// If cells are so large that a row has only two, the neighbors on both sides are the same cell.
		c := center.moved(at[0], at[1])
		if i > 0 && c == last && last != center {
			continue
		}
		out = append(out, c.scores())
		last = c
	}
	return out
}

// covers reports whether the cell and its neighbors contain bounds.
func (c geoCell) covers(bounds geoArea) bool {
	return c.moved(0, 1).area().north >= bounds.north && c.moved(0, -1).area().south <= bounds.south &&
		c.moved(1, 0).area().east >= bounds.east && c.moved(-1, 0).area().west <= bounds.west
}

// skipsNeighbor reports whether bounds ends inside the cell in the given direction, so that neighbor need not be
// searched.
func (c geoCell) skipsNeighbor(bounds geoArea, east, north int) bool {
	own := c.area()
	return (north < 0 && own.south < bounds.south) || (north > 0 && own.north > bounds.north) ||
		(east < 0 && own.west < bounds.west) || (east > 0 && own.east > bounds.east)
}
