package command

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Restrictions identifies the ACL rules and the renames that limit a client's scripts, so that another node can check
// that it has the same. The zero value stands for none.
type Restrictions struct {
	User           []byte
	Rules, Renames []byte // hashes
}

// None reports whether nothing is restricted.
func (r Restrictions) None() bool { return len(r.Rules) == 0 && len(r.Renames) == 0 }

// RestrictionsOf returns those of a session. It reports false if the user has been deleted.
func (h *Handler) RestrictionsOf(s *frontend.Session) (Restrictions, bool) {
	r, u := Restrictions{Renames: h.renames}, h.userOf(s)
	if u != nil && !u.Unlimited() {
		r.User, r.Rules = []byte(u.Name), u.Digest()
	}
	return r, u != nil
}

// AccountWith returns the account that has exactly these restrictions on this node, or nil.
func (h *Handler) AccountWith(r Restrictions) *acl.Account {
	if !bytes.Equal(r.Renames, h.renames) {
		return nil
	}
	if len(r.Rules) == 0 {
		return h.Accounts.inner
	}
	if account, u := h.account(string(r.User)); u != nil && bytes.Equal(r.Rules, u.Digest()) {
		return account
	}
	return nil
}

func digestOf(renames []Rename) []byte {
	if len(renames) == 0 {
		return nil
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", renames))
	return sum[:]
}
