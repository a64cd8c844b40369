package sim

import (
	"bufio"
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/frontend"
)

// bankClient sends one transaction at a time: it transfers amounts between accounts, and audits recent transfers.
type bankClient struct {
	w      *harness
	number int
	rng    *rand.Rand
	node   int
}

// minThinkTime is the minimum mean think time of bank clients: a transaction costs as much as ten commands.
const minThinkTime = 20 * time.Millisecond

// work sends transactions until the safety phase ends.
func (m *bankClient) work() {
	for time.Since(m.w.began) < m.w.plan.safety {
		time.Sleep(upTo(m.rng, 2*max(m.w.plan.think, minThinkTime))) // think time
		next := m.move
		if m.rng.IntN(2) == 0 {
			next = m.audit
		}
		if next() != acknowledged || m.rng.IntN(5) == 0 {
			m.node = m.rng.IntN(len(m.w.members))
		}
	}
}

// move makes a transfer between two to four accounts.
func (m *bankClient) move() outcome {
	t := &transfer{
		id: m.w.nextOp(), client: m.number, strict: m.strict(), amounts: map[string]int64{},
		start: m.w.now(), end: never,
	}
	accounts := m.w.accounts()
	m.rng.Shuffle(len(accounts), func(i, j int) { accounts[i], accounts[j] = accounts[j], accounts[i] })
	accounts = accounts[:min(len(accounts), 2+m.rng.IntN(3))]
	var commands [][]string
	rest := int64(0)
	for i, key := range accounts {
		amount := m.rng.Int64N(2001) - 1000
		if i == len(accounts)-1 {
			amount = rest
		}
		rest -= amount
		text := strconv.FormatInt(amount, 10)
		commands = append(commands, []string{"hincrby", key, balance, text}, []string{"hset", key, t.field(), text})
		t.amounts[key] = amount
	}
	m.w.mu.Lock()
	m.w.transfers = append(m.w.transfers, t)
	m.w.mu.Unlock()
	got, _ := m.transact(commands)
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	t.node, t.end, t.outcome = m.node, m.w.now(), got
	return got
}

// maxAudited is how many transfers an audit looks for.
const maxAudited = 6

// audit reads which accounts have the latest transfers.
func (m *bankClient) audit() outcome {
	m.w.mu.Lock()
	latest := slices.Clone(m.w.transfers[max(0, len(m.w.transfers)-maxAudited):])
	all := map[string]int64{}
	fields := make([]string, len(latest))
	for i, t := range latest {
		fields[i] = t.field()
		maps.Copy(all, t.amounts)
	}
	m.w.mu.Unlock()
	if len(all) == 0 {
		return acknowledged
	}
	var commands [][]string
	for _, key := range slices.Sorted(maps.Keys(all)) {
		commands = append(commands, append([]string{"hmget", key}, fields...))
	}
	l := &audit{client: m.number, strict: m.strict(), start: m.w.now()}
	got, replies := m.transact(commands)
	l.node, l.end = m.node, m.w.now()
	if got != acknowledged {
		return got
	}
	for i, t := range latest {
		s := sighting{of: t}
		for _, reply := range replies {
			if reply.([]any)[i] != nil {
				s.in++
			}
		}
		l.seen = append(l.seen, s)
	}
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	m.w.audits = append(m.w.audits, l)
	return got
}

// transact sends a transaction to the client's node, or the next running one, as a connection does. It returns the
// outcome and the commands' replies.
func (m *bankClient) transact(commands [][]string) (outcome, []any) {
	r := m.w.running(&m.node)
	if r == nil {
		return refused, nil
	}
	all := slices.Concat([][]string{m.quorum(), {"multi"}}, commands, [][]string{{"exec"}})
	last, survived := r.send(all)
	if !survived {
		return indeterminate, nil
	}
	switch reply := last.(type) {
	case []any:
		if len(reply) == len(commands) {
			return acknowledged, reply
		}
	case error:
		if m.w.plan.isRefusal(reply.Error()) {
			return refused, nil
		}
		if strings.HasPrefix(reply.Error(), "NOQUORUM") {
			return indeterminate, nil
		}
	}
	m.w.wrong("a transaction at node %d was answered %q", m.node, last)
	return indeterminate, nil
}

// strict reports whether the client uses overlapping strict quorums. Such clients see all of each other's acknowledged
// transfers.
func (m *bankClient) strict() bool { return m.number%2 == 0 }

// quorum returns the QUORUM command for the client's next transaction.
func (m *bankClient) quorum() []string {
	r, w, kind := m.w.plan.r, m.w.plan.w, "sloppy"
	switch {
	case m.strict():
		r, w, kind = max(r, 2), max(w, 2), "strict"
	case m.w.plan.loose && m.rng.IntN(2) == 0:
		w = 1
	}
	return []string{"quorum", "r", strconv.Itoa(r), "w", strconv.Itoa(w), kind}
}

// send sends commands on a new connection. It returns the last reply, and whether the node survived until then.
func (r *run) send(all [][]string) (last any, survived bool) {
	batch := make([][][]byte, len(all))
	for i, command := range all {
		for _, word := range command {
			batch[i] = append(batch[i], []byte(word))
		}
	}
	s := &frontend.Session{Authenticated: true, User: "default", Out: resp.Writer{Proto: 2}}
	if !r.lives(func(done func()) bool { return r.handler.Serve(s, batch, done) }) {
		return nil, false
	}
	from := bufio.NewReader(bytes.NewReader(s.Out.Buf))
	for range batch {
		last = decode(from)
	}
	return last, true
}
