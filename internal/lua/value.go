package lua

import (
	"fmt"
	"hash/maphash"
	"math"
	"unsafe"
)

// Value is a Lua value. The zero Value is nil. Storing a number or string in it needs no allocation.
type Value struct {
	// p is &numberTag for a number, nil for nil, booleans and Null, and else what the value refers to.
	p unsafe.Pointer
	// n holds a number's bits, one of the constants below if p is nil, or else the kind with a string's length in the
	// low bits.
	n uint64
}

// Kind is the type of a value.
type Kind uint8

// The kinds. Null is a light userdata, which scripts know as cjson.null.
const (
	KindNil Kind = iota
	KindBool
	KindNull
	KindNumber
	KindString
	KindTable
	KindFunction
	KindThread
	kindCell // a variable that closures share; scripts never see it
)

var kindNames = [...]string{"nil", "boolean", "userdata", "number", "string", "table", "function", "thread", "cell"}

func (k Kind) String() string { return kindNames[k] }

const (
	bitsFalse = 1
	bitsTrue  = 2
	bitsNull  = 3

	kindShift  = 56
	lengthMask = 1<<kindShift - 1
)

var numberTag, emptyString byte

// The singleton values.
var (
	Nil   = Value{}
	False = Value{n: bitsFalse}
	True  = Value{n: bitsTrue}
	Null  = Value{n: bitsNull}
)

// Number returns f as a value.
func Number(f float64) Value { return Value{unsafe.Pointer(&numberTag), math.Float64bits(f)} }

// Int returns n as a value.
func Int(n int) Value { return Number(float64(n)) }

// Bool returns b as a value.
func Bool(b bool) Value {
	if b {
		return True
	}
	return False
}

// String returns s as a value. It keeps the memory of s.
func String(s string) Value {
	if len(s) == 0 {
		return Value{unsafe.Pointer(&emptyString), uint64(KindString) << kindShift}
	}
	return Value{unsafe.Pointer(unsafe.StringData(s)), uint64(KindString)<<kindShift | uint64(len(s))}
}

func (t *Table) value() Value { return Value{unsafe.Pointer(t), uint64(KindTable) << kindShift} }

func (f *Function) value() Value { return Value{unsafe.Pointer(f), uint64(KindFunction) << kindShift} }

func (t *Thread) value() Value { return Value{unsafe.Pointer(t), uint64(KindThread) << kindShift} }

func (c *cell) value() Value { return Value{unsafe.Pointer(c), uint64(kindCell) << kindShift} }

// Kind returns the type of v.
func (v Value) Kind() Kind {
	switch v.p {
	case unsafe.Pointer(&numberTag):
		return KindNumber
	case nil:
		switch v.n {
		case 0:
			return KindNil
		case bitsNull:
			return KindNull
		}
		return KindBool
	}
	return Kind(v.n >> kindShift)
}

// IsNil reports whether v is nil.
func (v Value) IsNil() bool { return v.p == nil && v.n == 0 }

// Truth reports whether v is neither nil nor false.
func (v Value) Truth() bool { return v.p != nil || v.n > bitsFalse }

func (v Value) isNumber() bool { return v.p == unsafe.Pointer(&numberTag) }

func (v Value) isString() bool { return v.Kind() == KindString }

// float returns v's number without checking its kind.
func (v Value) float() float64 { return math.Float64frombits(v.n) }

// str returns v's string without checking its kind.
func (v Value) str() string { return unsafe.String((*byte)(v.p), int(v.n&lengthMask)) }

// Float returns v's number. v must be of KindNumber.
func (v Value) Float() float64 { return v.float() }

// Str returns v's string. v must be of KindString.
func (v Value) Str() string { return v.str() }

func (v Value) table() *Table { return (*Table)(v.p) }

func (v Value) function() *Function { return (*Function)(v.p) }

func (v Value) thread() *Thread { return (*Thread)(v.p) }

func (v Value) cell() *cell { return (*cell)(v.p) }

// AsTable returns v as a table, or nil if it is not one.
func (v Value) AsTable() *Table {
	if v.Kind() != KindTable {
		return nil
	}
	return v.table()
}

// AsFunction returns v as a function, or nil if it is not one.
func (v Value) AsFunction() *Function {
	if v.Kind() != KindFunction {
		return nil
	}
	return v.function()
}

// AsString returns v as a string, converting a number.
func (v Value) AsString() (string, bool) {
	switch v.Kind() {
	case KindString:
		return v.str(), true
	case KindNumber:
		return formatNumber(v.float()), true
	}
	return "", false
}

// AsNumber returns v as a number, converting a numeric string.
func (v Value) AsNumber() (float64, bool) {
	if v.isNumber() {
		return v.float(), true
	}
	if v.isString() {
		return ParseNumber(v.str())
	}
	return 0, false
}

// equal is raw equality.
func (v Value) equal(w Value) bool {
	if v.p == w.p && v.n == w.n {
		return !v.isNumber() || v.float() == v.float() // NaN is not equal to itself
	}
	if v.isNumber() {
		return w.isNumber() && v.float() == w.float()
	}
	// Two strings of one length have the same n.
	return v.n == w.n && Kind(v.n>>kindShift) == KindString && !w.isNumber() && v.str() == w.str()
}

// text returns the result of tostring for a value without a metamethod.
func (v Value) text() string {
	switch k := v.Kind(); k {
	case KindNil:
		return "nil"
	case KindBool:
		if v == True {
			return "true"
		}
		return "false"
	case KindNumber:
		return formatNumber(v.float())
	case KindString:
		return v.str()
	case KindNull:
		return "userdata: (nil)"
	case KindFunction:
		if v.function().native != nil {
			return fmt.Sprintf("function: builtin: %#x", v.identity())
		}
		return fmt.Sprintf("function: %#x", v.identity())
	default:
		return fmt.Sprintf("%s: %#x", k, v.identity())
	}
}

var identitySeed = maphash.MakeSeed()

// identity tells objects apart as their addresses would, without showing those to a script.
func (v Value) identity() uint64 { return maphash.Comparable(identitySeed, uintptr(v.p)) }
