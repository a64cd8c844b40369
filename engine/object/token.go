package object

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/engine/causal"
)

// Errors of DecodeToken.
var (
	// ErrTokenMalformed means that the input is not a token, or is corrupt.
	ErrTokenMalformed = errors.New("malformed context token")
	// ErrTokenForeign means that the token was issued for another key.
	ErrTokenForeign = errors.New("context token of another key")
)

// Token records which writes of a key a client has seen. The client gets it from a read and passes it with a write, on
// any node. That write supersedes exactly what the token covers.
type Token struct {
	// Context covers every write that the client has seen the effect of.
	Context causal.Context
	// Settled is type-specific state about what the client has seen, in addition to the context.
	Settled []byte
}

// MaxToken is the maximum length of an encoded token.
const MaxToken = 1 << 20

// A token is the unpadded base64url encoding of: format (1 byte), key hash (8), context, settled, checksum (8).
const (
	tokenFormat = 1
	tokenHashes = 16
)

var tokenEncoding = base64.RawURLEncoding.Strict()

// EncodeToken prints a token that DecodeToken accepts for the same key.
func EncodeToken(key Key, t Token) string {
	b := make([]byte, 0, 1+tokenHashes+10+24*len(t.Context)+len(t.Settled))
	b = append(b, tokenFormat)
	b = binary.BigEndian.AppendUint64(b, keyHash(key))
	b = causal.AppendContext(b, t.Context)
	b = append(b, t.Settled...)
	b = binary.BigEndian.AppendUint64(b, xxh3.Hash(b))
	return tokenEncoding.EncodeToString(b)
}

// DecodeToken reads a token that was issued for key. It fails with ErrTokenMalformed or ErrTokenForeign. The hashes
// guard against mistakes, not against forgery: a client that forges a token could just as well delete the key.
func DecodeToken(key Key, token []byte) (Token, error) {
	if len(token) > MaxToken || bytes.ContainsAny(token, "\r\n") { // base64 would skip line ends
		return Token{}, ErrTokenMalformed
	}
	b := make([]byte, tokenEncoding.DecodedLen(len(token)))
	n, err := tokenEncoding.Decode(b, token)
	if err != nil || n < 1+tokenHashes || b[0] != tokenFormat {
		return Token{}, ErrTokenMalformed
	}
	body, sum := b[:n-8], b[n-8:n]
	if xxh3.Hash(body) != binary.BigEndian.Uint64(sum) {
		return Token{}, ErrTokenMalformed
	}
	if binary.BigEndian.Uint64(body[1:]) != keyHash(key) {
		return Token{}, ErrTokenForeign
	}
	context, settled, err := causal.DecodeContext(nil, body[9:])
	if err != nil {
		return Token{}, ErrTokenMalformed
	}
	return Token{Context: context, Settled: settled}, nil
}

func keyHash(key Key) uint64 { return xxh3.HashStringSeed(key.Name, uint64(key.DB)) }
