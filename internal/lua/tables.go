package lua

var tableFunctions = Functions{
	"concat": func(t *Thread, args []Value) []Value {
		separator := ""
		if !arg(args, 1).IsNil() {
			separator = t.CheckString(args, 1)
		}
		table := t.CheckTable(args, 0)
		from, to := t.OptInt(args, 2, 1), 0
		if arg(args, 3).IsNil() {
			to = table.Len()
		} else {
			to = t.CheckInt(args, 3)
		}
		b := t.Grow(nil, joinedLength(table, from, to, separator))
		for i := from; i <= to; i++ {
			v := table.GetInt(i)
			s, ok := v.AsString()
			if !ok {
				t.Errorf("invalid value (%s) at index %d in table for 'concat'", v.Kind(), i)
			}
			if i > from {
				b = t.Append(b, separator)
			}
			b = t.Append(b, s)
		}
		return t.Return(t.Finish(b))
	},
	"foreach": func(t *Thread, args []Value) []Value {
		table, f := t.CheckTable(args, 0), t.checkFunction(args, 1)
		for k, v, at := table.from(0); !k.IsNil(); k, v, at = table.from(at) {
			if r := t.firstResult(t.Call(f, k, v)); !r.IsNil() {
				return t.Return(r)
			}
		}
		return nil
	},
	"foreachi": func(t *Thread, args []Value) []Value {
		table, f := t.CheckTable(args, 0), t.checkFunction(args, 1)
		n := table.Len()
		for i := 1; i <= n; i++ {
			if r := t.firstResult(t.Call(f, Int(i), table.GetInt(i))); !r.IsNil() {
				return t.Return(r)
			}
		}
		return nil
	},
	"getn": func(t *Thread, args []Value) []Value { return t.Return(Int(t.CheckTable(args, 0).Len())) },
	"maxn": func(t *Thread, args []Value) []Value {
		maxVal := 0.0
		for k := range t.CheckTable(args, 0).All {
			if k.isNumber() {
				maxVal = max(maxVal, k.float())
			}
		}
		return t.Return(Number(maxVal))
	},
	"insert": func(t *Thread, args []Value) []Value {
		table := t.CheckTable(args, 0)
		end := table.Len() + 1
		at := end
		switch len(args) {
		case 2:
		case 3:
			at = t.CheckInt(args, 1)
		default:
			t.Errorf("wrong number of arguments to 'insert'")
		}
		t.beforeWrite(table)
		for i := max(end, at); i > at; i-- {
			if i&0xfff == 0 {
				t.Tick()
			}
			table.SetInt(t.State, i, table.GetInt(i-1))
		}
		table.SetInt(t.State, at, args[len(args)-1])
		return nil
	},
	"remove": func(t *Thread, args []Value) []Value {
		table := t.CheckTable(args, 0)
		end := table.Len()
		at := t.OptInt(args, 1, end)
		if at < 1 || at > end {
			return nil
		}
		t.beforeWrite(table)
		v := table.GetInt(at)
		for ; at < end; at++ {
			table.SetInt(t.State, at, table.GetInt(at+1))
		}
		table.SetInt(t.State, end, Nil)
		return t.Return(v)
	},
	"setn": func(t *Thread, args []Value) []Value {
		t.CheckTable(args, 0)
		t.Errorf("'setn' is obsolete")
		return nil
	},
	"sort": func(t *Thread, args []Value) []Value {
		table := t.CheckTable(args, 0)
		s := sorter{t: t, table: table}
		if !arg(args, 1).IsNil() {
			s.less = t.checkFunction(args, 1)
		}
		t.beforeWrite(table)
		s.sort(1, table.Len())
		return nil
	},
}

// sorter reproduces Lua 5.1's sort exactly, because scripts can observe the order of equal elements and of comparisons.
type sorter struct {
	t     *Thread
	table *Table
	less  Value
}

func (s *sorter) before(x, y Value) bool {
	s.t.Tick()
	if s.less.IsNil() {
		return s.t.ordered(opLt, x, y)
	}
	return s.t.firstResult(s.t.Call(s.less, x, y)).Truth()
}

func (s *sorter) at(i int) Value { return s.table.GetInt(i) }

func (s *sorter) swap(i, j int) {
	x, y := s.at(i), s.at(j)
	s.table.SetInt(s.t.State, i, y)
	s.table.SetInt(s.t.State, j, x)
}

func (s *sorter) sort(low, high int) {
	for low < high {
		if s.before(s.at(high), s.at(low)) {
			s.swap(low, high)
		}
		if high-low == 1 {
			return
		}
		middle := (low + high) / 2
		if s.before(s.at(middle), s.at(low)) {
			s.swap(middle, low)
		} else if s.before(s.at(high), s.at(middle)) {
			s.swap(middle, high)
		}
		if high-low == 2 {
			return
		}
		cut := s.partition(low, high, middle)
		if cut-low < high-cut { // the smaller part first, so that the depth is bounded
			s.sort(low, cut-1)
			low = cut + 1
		} else {
			s.sort(cut+1, high)
			high = cut - 1
		}
	}
}

// partition partitions the range around the middle element, and returns the pivot's final index.
func (s *sorter) partition(low, high, middle int) int {
	pivot := s.at(middle)
	s.swap(middle, high-1)
	i, j := low, high-1
	for {
		for i++; s.before(s.at(i), pivot); i++ {
			if i > high {
				s.t.Errorf("invalid order function for sorting")
			}
		}
		for j--; s.before(pivot, s.at(j)); j-- {
			if j < low {
				s.t.Errorf("invalid order function for sorting")
			}
		}
		if j < i {
			s.swap(high-1, i)
			return i
		}
		s.swap(i, j)
	}
}

// joinedLength returns a lower bound on the length of table.concat's result. It stops at the first invalid value.
func joinedLength(table *Table, from, to int, separator string) (size int) {
	for i := from; i <= to; i++ {
		v := table.GetInt(i)
		if !v.isString() && !v.isNumber() {
			break
		}
		size += v.StringBytes() + len(separator)
	}
	return max(0, size-len(separator))
}
