package sim

import (
	"fmt"
	"math"
	"strconv"
	"time"
)

// Accounts are hashes that only transactions change. A transfer adds amounts that sum to zero to the balances of some
// accounts, and writes its own field in each, which shows exactly which accounts have it.
const (
	account = "a" // the class of their keys
	balance = "balance"
)

// transfer is a transaction that moves amounts between accounts.
type transfer struct {
	id, client, node int
	strict           bool             // see bankClient.strict
	amounts          map[string]int64 // by account
	start, end       time.Duration
	outcome          outcome
}

// never is the end time of a transfer in progress.
const never time.Duration = math.MaxInt64

// field returns the hash field that the transfer writes.
func (t *transfer) field() string { return strconv.Itoa(t.id) }

func (t *transfer) String() string {
	return fmt.Sprintf("%s–%s bank client %d at node %d: #%d %v → %s",
		t.start, t.end, t.client, t.node, t.id, t.amounts, t.outcome)
}

// audit is a transaction that read which accounts have some transfers.
type audit struct {
	client, node int
	strict       bool
	start, end   time.Duration
	seen         []sighting
}

// sighting records in how many of its accounts an audit saw a transfer.
type sighting struct {
	of *transfer
	in int
}

func (l *audit) String() string {
	return fmt.Sprintf("%s–%s bank client %d at node %d", l.start, l.end, l.client, l.node)
}

// transfersPerAccount is the number of transfers per account after which all accounts are replaced by new ones. That
// keeps them small: a node that is not a replica of an account fetches all of it for each transaction.
const transfersPerAccount = 10

// accounts returns the accounts that the next transfer may use.
func (w *harness) accounts() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.accountsBefore()
	return accountKeys(before, before+w.plan.accounts)
}

// accountsBefore returns the number of retired accounts. The caller holds mu.
func (w *harness) accountsBefore() int {
	return len(w.transfers) / (transfersPerAccount * w.plan.accounts) * w.plan.accounts
}

// accountKeys returns the keys of a range of accounts. Each pair shares a slot.
func accountKeys(from, to int) (out []string) {
	for i := from; i < to; i++ {
		out = append(out, fmt.Sprintf("%s{%d}%d", account, i/2, i))
	}
	return out
}
