package resp

// ProtocolError is what ends a connection for what it sent. Its text is Redis's, without "ERR Protocol error: ".
type ProtocolError string

// The faults of the protocol.
const (
	NoError                  ProtocolError = ""
	ErrMultibulkLength       ProtocolError = "invalid multibulk length"
	ErrBulkLength            ProtocolError = "invalid bulk length"
	ErrInlineTooBig          ProtocolError = "too big inline request"
	ErrQuotes                ProtocolError = "unbalanced quotes in request"
	ErrMultibulkLine         ProtocolError = "too big mbulk count string"
	ErrBulkLine              ProtocolError = "too big bulk count string"
	ErrUnauthenticatedCount  ProtocolError = "unauthenticated multibulk length"
	ErrUnauthenticatedLength ProtocolError = "unauthenticated bulk length"
	// ErrCrossProtocol gets no reply.
	ErrCrossProtocol ProtocolError = "cross protocol scripting"
)

// errExpectedDollar is the fault of an argument that begins with another byte.
func errExpectedDollar(got byte) ProtocolError {
	return "expected '$', got '" + ProtocolError(rune(got)) + "'"
}
