package apply

import "github.com/kindredkv/kindred/internal/mem"

// partitioner splits the outcome of a transaction among its tasks.
type partitioner[T any] struct {
	numbers mem.Arena[int]
	sorted  mem.Arena[T]
	parts   mem.Arena[[]T]
}

// divide splits all into parts, preserving order. Items with a negative part are omitted. The result is valid until
// clear.
func (g *partitioner[T]) divide(parts int, all []T, partOf func(*T) int) [][]T {
	out := g.parts.Take(parts)
	if len(all) == 0 {
		return out
	}
	of, sizes := g.numbers.Take(len(all)), g.numbers.Take(parts)
	for i := range all {
		of[i] = partOf(&all[i])
		if of[i] >= 0 {
			sizes[of[i]]++
		}
	}
	sorted := g.sorted.Take(len(all))
	for i, size := range sizes {
		out[i], sorted = sorted[:0:size], sorted[size:]
	}
	for i, part := range of {
		if part >= 0 {
			out[part] = append(out[part], all[i])
		}
	}
	return out
}

func (g *partitioner[T]) clear() {
	g.numbers.Clear()
	g.sorted.Clear()
	g.parts.Clear()
}
