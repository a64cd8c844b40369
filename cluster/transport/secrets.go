package transport

import "crypto/hmac"

// secrets are the keys of the proofs that two nodes exchange. A node proves its own secret, and accepts a proof of
// either. Two nodes therefore connect if each knows the other's own secret, which holds between adjacent steps of a
// rotation:
//
//	own    old  old  new  new
//	other   -   new  old   -
type secrets struct{ own, other []byte }

func (o *Options) secrets() secrets { return secrets{own: o.Secret, other: o.OtherSecret} }

// accepts reports whether proof is what compute returns for one of the secrets.
func (s secrets) accepts(proof []byte, compute func(secret []byte) []byte) bool {
	// Anybody can compute a proof of the empty secret.
	return hmac.Equal(proof, compute(s.own)) || len(s.other) > 0 && hmac.Equal(proof, compute(s.other))
}
