package geo

// cell is a cell of a geohash grid. Its coordinates have step bits each and count from the south-west.
type cell struct {
	x, y uint32
	step int
}

// cellAt returns the cell that contains p, on a grid whose latitudes span ±limit.
func cellAt(p Position, step int, limit float64) cell {
	size := float64(uint64(1) << step)
	x := (p.Longitude + MaxLongitude) / (MaxLongitude + MaxLongitude)
	y := (p.Latitude + limit) / (limit + limit)
	return cell{uint32(x * size), uint32(y * size), step}
}

// cellOf returns the cell of a hash.
func cellOf(hash uint64, step int) cell { return cell{evenBits(hash >> 1), evenBits(hash), step} }

// hash interleaves the coordinates: y in the even bits and x in the odd bits.
func (c cell) hash() uint64 { return spread(c.y) | spread(c.x)<<1 }

// spread moves bit i of n to bit 2i.
func spread(n uint32) (out uint64) {
	out = uint64(n)
	out = (out | out<<16) & 0x0000ffff0000ffff
	out = (out | out<<8) & 0x00ff00ff00ff00ff
	out = (out | out<<4) & 0x0f0f0f0f0f0f0f0f
	out = (out | out<<2) & 0x3333333333333333
	out = (out | out<<1) & 0x5555555555555555
	return out
}

// evenBits extracts the even bits of n. It is the inverse of spread.
func evenBits(n uint64) uint32 {
	n &= 0x5555555555555555
	n = (n | n>>1) & 0x3333333333333333
	n = (n | n>>2) & 0x0f0f0f0f0f0f0f0f
	n = (n | n>>4) & 0x00ff00ff00ff00ff
	n = (n | n>>8) & 0x0000ffff0000ffff
	n = (n | n>>16) & 0x00000000ffffffff
	return uint32(n)
}

// moved returns the cell at the given column and row offsets, wrapping around the edges of the map.
func (c cell) moved(east, north int) cell {
	mask := uint32(1)<<c.step - 1
	if east != 0 {
		c.x = (c.x + uint32(east)) & mask
	}
	if north != 0 {
		c.y = (c.y + uint32(north)) & mask
	}
	return c
}

// area is a rectangle in degrees.
type area struct{ west, south, east, north float64 }

func (c cell) area() area {
	size := float64(uint64(1) << c.step)
	return area{
		west:  -MaxLongitude + float64(float64(c.x)/size*(MaxLongitude+MaxLongitude)),
		south: -MaxLatitude + float64(float64(c.y)/size*(MaxLatitude+MaxLatitude)),
		east:  -MaxLongitude + float64((float64(c.x)+1)/size*(MaxLongitude+MaxLongitude)),
		north: -MaxLatitude + float64((float64(c.y)+1)/size*(MaxLatitude+MaxLatitude)),
	}
}

// Range is the half-open range of scores [From, Below).
type Range struct{ From, Below float64 }

func (c cell) scores() Range {
	shift := 2 * (bits - c.step)
	hash := c.hash()
	return Range{float64(hash << shift), float64((hash + 1) << shift)}
}
