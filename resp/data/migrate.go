package data

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// MIGRATE sends keys to a Redis or to another cluster, without locking them. A key that a client has changed since it
// was read is sent again, and a key is only deleted if it still equals what was sent. One that was deleted meanwhile is
// reported, but stays at the target: another MIGRATE may have deleted it, and then that is its only copy.

func migrateSpec() command.Spec {
	return command.Spec{
		Name: "migrate", Usage: "<host> <port> <key> <destination-db> <timeout> [COPY] [REPLACE] [AUTH " +
			"<password>|AUTH2 (<username> <password>)] [KEYS <key> ...]",
		Arity: -6, Flags: command.WriteFlag | command.MovableKeys, Category: command.CatKeyspace | command.CatDangerous,
		Tips:     []string{"nondeterministic_output"},
		FirstKey: 3, LastKey: 3, KeyStep: 1, KeyFlags: []command.KeyFlags{
			command.KeyRW | command.KeyAccess | command.KeyDelete,
			command.KeyRW | command.KeyAccess | command.KeyDelete | command.KeyIncomplete,
		}, Group: "generic", Since: "2.6.0",
		Complexity: "O(N) with the size of the values",
		Summary:    "Sends keys to a Redis, and deletes them here unless COPY is given.",
		MayWait:    migrate, WaitsLong: true,
		Secrets: command.SecretsAfter(6, map[string]int{"auth": 1, "auth2": 2}),
	}
}

// migration holds the arguments of a MIGRATE.
type migration struct {
	r             *command.Request
	address       string
	database      string
	timeout       time.Duration
	copy, replace bool
	auth          [][]byte
	keys          [][]byte
	deleted       []byte // a key that the target has, but that was deleted here during the transfer
}

// readMigration parses the arguments. On failure it writes the error reply.
func readMigration(r *command.Request) (m *migration, ok bool) {
	m = &migration{r: r, address: net.JoinHostPort(string(r.Args[1]), string(r.Args[2])), database: string(r.Args[4])}
	timeout, isTimeout := wire.ParseInt(r.Args[5])
	_, isDatabase := wire.ParseInt(r.Args[4])
	for i := 6; i < len(r.Args); i++ {
		left := len(r.Args) - i - 1
		switch {
		case r.Is(i, "copy"):
			m.copy = true
		case r.Is(i, "replace"):
			m.replace = true
		case r.Is(i, "auth") && left >= 1:
			m.auth = r.Args[i+1 : i+2]
			i++
		case r.Is(i, "auth2") && left >= 2:
			m.auth = r.Args[i+1 : i+3]
			i += 2
		case r.Is(i, "keys"):
			if len(r.Args[3]) > 0 {
				r.Fail("ERR When using MIGRATE KEYS option, the key argument must be set to the empty string")
				return nil, false
			}
			i = len(r.Args)
		default:
			r.Fail(command.ErrSyntax)
			return nil, false
		}
	}
	if !isTimeout || !isDatabase {
		r.Fail(command.ErrNotInteger)
		return nil, false
	}
	if timeout <= 0 {
		timeout = 1000
	}
	m.timeout = time.Duration(min(timeout, int64(24*time.Hour/time.Millisecond))) * time.Millisecond
	if first, last := command.MigratedKeys(r.Args); first > 0 {
		m.keys = r.Args[first : last+1]
	}
	return m, true
}

// migrateRounds bounds how often a key that keeps changing is sent again.
const migrateRounds = 10

// MIGRATE host port key|"" destination-db timeout [COPY] [REPLACE] [AUTH password | AUTH2 username password] [KEYS key
// ...]
func migrate(r *command.Request) {
	if r.InTxn() {
		r.Fail("ERR MIGRATE is not possible in transactions")
		return
	}
	m, ok := readMigration(r)
	if !ok {
		return
	}
	var to *target
	for round := 0; ; round++ {
		sent, missing, ok := m.read()
		if !ok {
			return
		}
		var err error
		if to != nil && missing != nil {
			m.deleted = missing
		}
		if to == nil {
			if len(sent) == 0 {
				r.Reply.SimpleString("NOKEY")
				return
			}
			if to, err = m.dial(); err != nil {
				r.Fail(migrationError(err))
				return
			}
			defer to.Close()
		}
		refused := m.send(to, sent)
		if !m.copy {
			if m.keys, err = m.remove(sent); err != nil {
				r.FailErr(err)
				return
			}
		}
		switch {
		case refused != nil:
			r.Fail(migrationError(refused))
			return
		case len(m.keys) == 0 && m.deleted != nil:
			r.Fail("ERR key '" + command.Quoted(m.deleted) + "' was deleted during the transfer, but is at the target")
			return
		case m.copy || len(m.keys) == 0:
			r.OK()
			return
		case round == migrateRounds:
			r.Fail("ERR keys change all the time: they are here still, and earlier values of them at the target")
			return
		}
		m.replace = true // overwrite what the previous round sent
	}
}

// sentKey is a key being migrated.
type sentKey struct {
	name, dump []byte
	expires    int64 // the Unix millisecond; 0: never
	taken      bool  // by the target
}

// read returns the keys that exist, from one snapshot, and one of those that do not. On failure it writes the error
// reply.
func (m *migration) read() (found []sentKey, missing []byte, ok bool) {
	var errText string
	err := transaction.Atomically(m.r, m.objectKeys(m.keys), true, func(s *transaction.Txn) {
		found, missing, errText = found[:0], nil, ""
		for _, name := range m.keys {
			switch k, failure := m.readKey(s, name); {
			case failure != "":
				errText = failure
				return
			case k.dump == nil:
				missing = name
			default:
				found = append(found, k)
			}
		}
	})
	if err != nil {
		m.r.FailErr(err)
	} else if errText != "" {
		m.r.Fail(errText)
	}
	return found, missing, err == nil && errText == ""
}

// readKey returns a key as it would be sent, or the error reply to its read. Its dump is nil if it does not exist.
func (m *migration) readKey(s *transaction.Txn, name []byte) (k sentKey, errText string) {
	dump, errText := m.do(s, "dump", name)
	if errText != "" {
		return k, errText
	}
	expiry, errText := m.do(s, "pexpiretime", name)
	at, _ := strconv.ParseInt(strings.Trim(string(expiry), ":\r\n"), 10, 64) // negative without a deadline
	k = sentKey{name: name, expires: max(0, at)}
	k.dump, _, _ = command.BulkOf(dump)
	return k, errText
}

// do runs a command on a key. It returns the reply in RESP2, or the text of an error reply.
func (m *migration) do(s *transaction.Txn, name string, key []byte) (reply []byte, errText string) {
	out := resp.Writer{Proto: 2}
	s.Do(&out, m.r.Handler.Table().ByName[name], [][]byte{[]byte(name), key})
	if text, failed := bytes.CutPrefix(out.Buf, []byte("-")); failed {
		return nil, string(bytes.TrimSpace(text))
	}
	return out.Buf, ""
}

func (m *migration) objectKeys(names [][]byte) (keys []object.Key) {
	for _, name := range names {
		keys = append(keys, object.Key{DB: m.r.StoredDB(), Name: string(name)})
	}
	return keys
}

// remove deletes the keys that the target has accepted, unless they have changed. It returns the changed ones.
func (m *migration) remove(sent []sentKey) (changed [][]byte, err error) {
	var names [][]byte
	for _, k := range sent {
		if k.taken {
			names = append(names, k.name)
		}
	}
	if len(names) == 0 {
		return nil, nil
	}
	err = transaction.Atomically(m.r, m.objectKeys(names), false, func(s *transaction.Txn) {
		var same [][]byte
		changed = nil
		for _, k := range sent {
			if !k.taken {
				continue
			}
			switch now, errText := m.readKey(s, k.name); {
			case errText != "":
				changed = append(changed, k.name) // the next round reads it again, and reports the error
			case bytes.Equal(now.dump, k.dump) && now.expires == k.expires:
				same = append(same, k.name)
			case now.dump == nil && k.expires > 0 && k.expires <= m.r.Handler.Now().UnixMilli(): // it expires there too
			default:
				changed = append(changed, k.name)
			}
		}
		for _, name := range same { // only now, since a key may be named twice
			m.do(s, "del", name)
		}
	})
	return changed, err
}

// target is the connection to the destination.
type target struct {
	net.Conn
	replies *bufio.Reader
}

// refusedByTarget is an error reply from the target.
type refusedByTarget string

func (e refusedByTarget) Error() string { return string(e) }

// errNoTarget says that there is no connection to the target.
var errNoTarget = errors.New("no connection")

// migrationError returns Redis's error reply for an error.
func migrationError(err error) string {
	var refused refusedByTarget
	switch {
	case errors.As(err, &refused):
		return "ERR Target instance replied with error: " + string(refused)
	case errors.Is(err, errNoTarget):
		return "IOERR error or timeout connecting to the client"
	}
	return "IOERR error or timeout reading to target instance"
}

// dial connects to the target, and selects the database.
func (m *migration) dial() (*target, error) {
	conn, err := net.DialTimeout("tcp", m.address, m.timeout)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNoTarget, err)
	}
	to := &target{conn, bufio.NewReader(conn)}
	if len(m.auth) > 0 {
		err = to.call(m.timeout, append([][]byte{[]byte("AUTH")}, m.auth...))
	}
	if err == nil {
		err = to.call(m.timeout, [][]byte{[]byte("SELECT"), []byte(m.database)})
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return to, nil
}

// send restores keys on the target, and records which it has accepted. It returns the first error.
func (m *migration) send(to *target, keys []sentKey) (first error) {
	restore := []byte("RESTORE")
	if m.r.OnClusterPort() {
		restore = []byte("RESTORE-ASKING")
	}
	for i := range keys {
		k := &keys[i]
		left := int64(0)
		if k.expires > 0 {
			left = max(1, k.expires-m.r.Handler.Now().UnixMilli())
		}
		args := [][]byte{restore, k.name, strconv.AppendInt(nil, left, 10), k.dump}
		if m.replace {
			args = append(args, []byte("REPLACE"))
		}
		err := to.call(m.timeout, args)
		k.taken = err == nil
		if first == nil {
			first = err
		}
		var refused refusedByTarget
		if err != nil && !errors.As(err, &refused) {
			return first // the connection is broken
		}
	}
	return first
}

// migrateChunk is how much must be written within one timeout, as in Redis.
const migrateChunk = 64 << 10

// call sends a command that has a single-line reply. The timeout limits the time without progress.
func (t *target) call(timeout time.Duration, args [][]byte) error {
	var w resp.Writer
	w.Array(len(args))
	for _, arg := range args {
		w.Bulk(arg)
	}
	for chunk := range slices.Chunk(w.Buf, migrateChunk) {
		if err := t.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
			return err
		}
		if _, err := t.Write(chunk); err != nil {
			return err
		}
	}
	if err := t.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	line, err := t.replies.ReadSlice('\n')
	if err != nil {
		return err
	}
	if line[0] == '-' {
		return refusedByTarget(strings.TrimSpace(string(line[1:])))
	}
	return nil
}
