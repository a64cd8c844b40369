package lua

import "unsafe"

// opcode is an instruction's operation. R is a register, K a constant and U an upvalue; a, b, c and x are operands.
type opcode uint8

const (
	opMove      opcode = iota // R[a] = R[b]
	opLoad                    // R[a] = K[x]
	opNil                     // R[a..b] = nil
	opGetUp                   // R[a] = U[b]
	opSetUp                   // U[b] = R[a]
	opCell                    // R[a] = a new cell with R[a]
	opGetCell                 // R[a] = what cell R[b] holds
	opSetCell                 // cell R[a] holds R[b]
	opGetGlobal               // R[a] = _G[K[x]]
	opSetGlobal               // _G[K[x]] = R[a]
	opGetField                // R[a] = R[b][K[x]], a string
	opSetField                // R[a][K[x]] = R[c]
	opGetInt                  // R[a] = R[b][x]
	opGet                     // R[a] = R[b][R[c]]
	opSet                     // R[a][R[b]] = R[c]
	opSelf                    // R[a+1] = R[b]; R[a] = R[b][K[x]]
	opTable                   // R[a] = a table for x values and b keys
	opSetList                 // R[a][x+1...] = R[a+1...], b values; b = 255: up to the top
	opAdd                     // R[a] = R[b] + R[c]
	opSub
	opMul
	opDiv
	opMod
	opPow
	opAddK // R[a] = R[b] + K[x]
	opSubK
	opMulK
	opDivK
	opModK
	opPowK
	opNeg    // R[a] = -R[b]
	opNot    // R[a] = not R[b]
	opLen    // R[a] = #R[b]
	opConcat // R[a] = R[b] .. … .. R[b+c-1]
	opJump   // go to x
	opLoop   // go back to x
	opTest   // go to x if R[a] is true (b = 1) or not (b = 0)
	opEq     // go to x if R[a] == R[b] is true (c = 1) or not
	opLt     // … R[a] < R[b]
	opLe     // … R[a] <= R[b]
	opEqK    // … R[a] == K[b]
	opLtK    // … R[a] < K[b]
	opLeK    // … R[a] <= K[b]
	opGtK    // … R[a] > K[b]
	opGeK    // … R[a] >= K[b]
	opCall   // R[a...] = R[a](R[a+1...]); b-1 arguments or, when 0, up to the top; c-1 results or, when 0, all
	opTail   // return R[a](R[a+1...])
	opReturn // return R[a...], b-1 values or, when 0, up to the top
	opForPrep
	opForLoop // R[a] += R[a+2]; if R[a] <= R[a+1] then R[a+3] = R[a], go to x
	opForIn   // R[a+4...] = R[a](R[a+1], R[a+2]), c values; if R[a+4] is nil go to x
	opClosure // R[a] = a closure of nested function x
	opVararg  // R[a...] = ..., b-1 values or, when 0, all
	opArg     // R[a] = the table arg
	opTrace   // a line begins, with the variables of scope x
)

// instr is an instruction.
type instr struct {
	op      opcode
	a, b, c uint8
	x       int32
}

// maxRegisters limits the registers of a function. The VM accesses them through an array of window values.
const (
	maxRegisters = 240
	window       = 256
)

// proto is a compiled function. It is immutable and shared by all states.
type proto struct {
	chunk     string // the chunk name as given to loadstring
	where     string // the chunk name formatted for messages
	code      []instr
	k         []Value
	hashes    []uint32 // of the strings in k
	protos    []*proto
	ups       []capture
	params    int
	vararg    bool
	registers int
	lines     []int32 // of each instruction
	notes     []note
	scopes    [][]*local // of a traced function: see trace.go
	firstLine int        // 0 for a main chunk
	lastLine  int
	loaded    *loadedChunk // nil unless a script has compiled it
}

// loadedChunk is a chunk that a script compiled. It counts against the limit while any of its functions is reachable.
type loadedChunk struct{ bytes int }

// add adds a function and its nested functions to the chunk.
func (l *loadedChunk) add(p *proto) {
	p.loaded = l
	l.bytes += int(unsafe.Sizeof(*p)) + cap(p.code)*int(unsafe.Sizeof(instr{})+4) + cap(p.k)*(valueBytes+4) +
		cap(p.notes)*int(unsafe.Sizeof(note{})) + cap(p.ups)*int(unsafe.Sizeof(capture{}))
	for _, inner := range p.protos {
		l.add(inner)
	}
}

// capture locates an upvalue when a closure is created: in a register of the enclosing function, or among that
// function's upvalues.
type capture struct {
	register bool
	index    uint8
	name     string
}

// note names the value that a register has at an instruction, for errors.
type note struct {
	pc   int32
	reg  uint8
	kind string // local, global, field, upvalue, method
	name string
}

// Program is a compiled chunk. Many states can run it concurrently.
type Program struct{ main *proto }

// Compile compiles source. chunk is its name in the form that luaL_loadbuffer takes, such as "@user_script".
func Compile(src, chunk string) (*Program, error) { return compile(src, chunk, false) }

func compile(src, chunk string, traced bool) (*Program, error) {
	tree, err := parse(src, chunk)
	if err != nil {
		return nil, err
	}
	main, err := generate(tree, chunk, traced)
	if err != nil {
		return nil, err
	}
	return &Program{main}, nil
}
