package lua

// Most scripts make only a few small tables: their keys, their arguments and the replies of commands. Allocating these
// would take longer than running the script, so a run that leaves no value behind reuses those of the previous one.

// recycled is the memory that such runs reuse.
type recycled struct {
	on     bool
	used   int // of tables
	main   Function
	tables [8]smallTable
}

// smallTable is a table with the initial memory of its parts.
type smallTable struct {
	Table
	values [smallArray]Value
	node   [1]node
}

const smallArray = 4

// LoadTransient is Load for the only program of a run whose values all become unreachable when it ends. The function,
// and the tables made from now on, are valid only until Renew.
func (s *State) LoadTransient(p *Program) Value {
	s.recycled.on, s.recycled.main = true, Function{proto: p.main, env: s.main.env}
	return s.recycled.main.value()
}

// has reports whether table can make a table of this capacity.
func (r *recycled) has(array, keys int) bool {
	return r.on && r.used < len(r.tables) && array <= smallArray && keys <= 1
}

func (r *recycled) table(array, keys int) *Table {
	t := &r.tables[r.used]
	r.used++
	t.arr, t.nodes, t.free = t.values[:array:array], t.node[:keys:keys], keys
	return &t.Table
}

func (r *recycled) clear() {
	clear(r.tables[:r.used])
	r.on, r.used, r.main = false, 0, Function{}
}
