package resp

// ProtocolError is an error in a client's input that closes the connection. Its text is Redis's, without the prefix
// "ERR Protocol error: ".
type ProtocolError string

// Protocol errors.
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

// errExpectedDollar is the error for an argument that does not begin with '$'.
func errExpectedDollar(got byte) ProtocolError {
	return "expected '$', got '" + ProtocolError(rune(got)) + "'"
}
