package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/cluster/ring"
	redistable "github.com/kindredkv/kindred/resp/redis"
	"github.com/kindredkv/kindred/resp/replication"
)

// ImportCommand is kindred import.
type ImportCommand struct {
	Server
	Files []string `arg:"" name:"file" help:"RDB or append-only files (also .gz), manifests, or a Redis's dir."`
	Keep  bool     `help:"Keep existing keys. By default, keys in the file replace them."`
}

// importResult is the JSON output of kindred import.
type importResult struct {
	File     string         `json:"file"`
	Keys     int64          `json:"keys"`
	Commands int64          `json:"commands"`
	Kept     int64          `json:"kept"`
	Refused  int64          `json:"refused"`
	Evicted  int            `json:"evicted"`
	Reasons  []string       `json:"reasons"`
	Modules  map[string]int `json:"modules"`
	Cut      int64          `json:"cut_bytes"`
	Seconds  float64        `json:"seconds"`
}

// importConns is the number of parallel connections.
const importConns = 8

// Run verifies all files and replays those with commands, and then imports them in their order.
func (c *ImportCommand) Run(out io.Writer, replayer Replayer) error {
	var all []*importing
	for _, name := range c.Files {
		i := &importing{ImportCommand: c, replayer: replayer, result: importResult{File: name, Reasons: []string{}}}
		defer i.close()
		if err := i.prepare(); err != nil {
			return fmt.Errorf("%w. Nothing was imported", err)
		}
		all = append(all, i)
	}
	missing := false
	for _, i := range all {
		if err := i.write(); err != nil {
			return err
		}
		missing = missing || i.result.Refused > 0 || i.result.Evicted > 0 || len(i.result.Modules) > 0
		if err := c.show(out, &i.result, i.result.write); err != nil {
			return err
		}
	}
	if missing {
		return no("not all was imported")
	}
	return nil
}

// importing is the import of one set of files.
type importing struct {
	*ImportCommand
	replayer Replayer
	// reader reads set, which has no commands once it is prepared.
	set    *replication.FileSet
	reader *replication.FileReader
	to     *replication.Applier

	mu     sync.Mutex // guards answer and incomplete, which lanes write
	result importResult
	// incomplete are the DELs of large values of which a part other than the first was refused.
	incomplete []*replication.Unit
}

func (i *importing) close() {
	if i.reader != nil {
		_ = i.reader.Close() // read-only
	}
}

// write writes the keys of a prepared set to the cluster.
func (i *importing) write() error {
	options := replication.ApplierOptions{Table: redistable.Table(), Refused: i.refused, Waits: i.waits}
	var quorum []any
	for range importConns {
		conn, err := i.connect()
		if err != nil {
			return err
		}
		defer conn.close()
		if quorum == nil {
			quorum = i.quorum(conn)
		}
		// A user who may not run QUORUM imports with the node's quorums.
		if _, err := conn.conn.Do("QUORUM", quorum...); err != nil && replyError(err) == "" {
			return err
		}
		options.Conns = append(options.Conns, &importConn{client: conn, timeout: max(i.Timeout, slowTimeout)})
	}
	i.to = replication.NewApplier(options)
	defer i.to.Close()
	evicted, began := i.evictions(), time.Now()
	watched := watchProgress(i.result.File, i.set.Bytes, i.reader, &i.result)
	err := i.all(watched)
	watched.end()
	if err == nil {
		err = i.to.Wait()
	}
	if err == nil {
		err = i.removeIncomplete()
	}
	if err != nil {
		return fmt.Errorf("%w. What came before it is imported: the import may be repeated", err)
	}
	i.result.Seconds += time.Since(began).Seconds()
	for id, now := range i.evictions() {
		if before, ok := evicted[id]; ok {
			i.result.Evicted += max(0, now-before)
		}
	}
	return nil
}

// quorum returns the arguments of QUORUM with which a write sees and supersedes what its key holds. Only --keep would
// lose data otherwise, so only that waits for a majority while nodes are down.
func (c *ImportCommand) quorum(node *client) []any {
	var usual struct {
		R uint8 `redis:"r"`
		W uint8 `redis:"w"`
		N int   `redis:"n"`
	}
	fields, err := redis.Values(node.do("QUORUM"))
	members, _ := node.members() // the user may not be allowed to list them
	degraded := slices.ContainsFunc(members, func(m member) bool { return !m.Alive })
	if err != nil || redis.ScanStruct(fields, &usual) != nil || (degraded && !c.Keep) {
		return []any{"STRICT"}
	}
	q := ring.Quorum{R: usual.R, W: usual.W}.Overlapping(min(usual.N, cmp.Or(len(members), usual.N)))
	return []any{"R", max(q.R, usual.R), "W", max(q.W, usual.W), "STRICT"}
}

// evictions returns evicted_keys by node ID. An import needs neither access to every node nor the right to run RING and
// INFO, so nodes that do not answer are left out.
func (c *ImportCommand) evictions() map[string]int {
	node, err := c.connect()
	if err != nil {
		return nil
	}
	defer node.close()
	members, err := node.members()
	if err != nil {
		members = []member{{Self: true, Alive: true}}
	}
	infos := make([]map[string]string, len(members))
	errs := c.queryEach(members, func(i int, node *client) (err error) {
		infos[i], err = node.info("stats")
		return err
	})
	counts := map[string]int{}
	for i, err := range errs {
		if err == nil {
			counts[members[i].ID] = number(infos[i], "evicted_keys")
		}
	}
	return counts
}

// all passes every unit of the files to the applier.
func (i *importing) all(p *progress) error {
	for {
		u, err := i.reader.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if u.Sets {
			i.result.Keys++
			if i.Keep {
				restore := u.Commands[0]
				u.Commands[0] = append(restore[:4:4], restore[5:]...) // without REPLACE
			}
		}
		if err := i.to.Do(u); err != nil {
			return err
		}
		p.update()
	}
}

// removeIncomplete removes the large values that lack a part.
func (i *importing) removeIncomplete() error {
	i.mu.Lock()
	removals := i.incomplete
	i.mu.Unlock()
	for _, u := range removals {
		if err := i.to.Do(u); err != nil {
			return err
		}
	}
	return i.to.Wait()
}

const (
	maxReasons = 10
	busyKey    = "BUSYKEY"
)

func (i *importing) refused(u *replication.Unit, failure string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.Keep && strings.HasPrefix(failure, busyKey) {
		i.result.Kept++
		return
	}
	if u.Part > 0 {
		del := [][][]byte{{[]byte("DEL"), u.Commands[0][1]}}
		i.incomplete = append(i.incomplete, &replication.Unit{Database: u.Database, Commands: del})
	}
	i.result.refuse(u, failure)
}

func (a *importResult) refuse(u *replication.Unit, failure string) {
	a.Refused++
	reason := plain(replication.Reason(u, failure))
	if len(a.Reasons) < maxReasons && !slices.Contains(a.Reasons, reason) {
		a.Reasons = append(a.Reasons, reason)
	}
}

func (i *importing) waits(failure string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	fmt.Fprintln(os.Stderr, "waiting:", plain(failure))
}

func (a *importResult) write(out io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %d keys", filepath.Base(a.File), a.Keys-a.Kept)
	if a.Commands > 0 {
		fmt.Fprintf(&b, ", %d commands", a.Commands)
	}
	fmt.Fprintf(&b, " imported in %.1fs\n", a.Seconds)
	if a.Kept > 0 {
		fmt.Fprintf(&b, "%d keys already existed and were kept\n", a.Kept)
	}
	if a.Evicted > 0 {
		fmt.Fprintf(&b, "%d keys were evicted meanwhile: raise maxmemory\n", a.Evicted)
	}
	if a.Cut > 0 {
		fmt.Fprintf(&b, "%d bytes of a truncated command at the end were left out\n", a.Cut)
	}
	for name, n := range a.Modules {
		fmt.Fprintf(&b, "%d keys of type %s are left out: Kindred does not have that type\n", n, name)
	}
	if a.Refused > 0 {
		fmt.Fprintf(&b, "%d were refused:\n", a.Refused)
		for _, reason := range a.Reasons {
			fmt.Fprintln(&b, " ", reason)
		}
	}
	_, err := io.WriteString(out, b.String())
	return err
}

// importConn is a replication.Conn to a node.
type importConn struct {
	*client
	db      int
	timeout time.Duration // for each reply; a stream or a string is written whole, whatever its size
}

// Run implements replication.Conn. Under --keep, a large value replaces the parts that an earlier attempt has left.
func (l *importConn) Run(commands []replication.Command) (failures []string, err error) {
	failures, err = l.run(commands)
	for i := 0; i < len(failures) && err == nil; i++ {
		if strings.HasPrefix(failures[i], busyKey) && string(commands[i].Args[2]) == unfinished {
			failures[i], err = l.replaceUnfinished(commands[i])
		}
	}
	return failures, err
}

var unfinished = strconv.FormatInt(replication.Unfinished, 10)

// replaceUnfinished repeats the RESTORE of a first part, unless the existing key is complete.
func (l *importConn) replaceUnfinished(restore replication.Command) (failure string, err error) {
	if l.db != restore.Database {
		l.db = restore.Database
		if _, err := l.do("SELECT", l.db); err != nil {
			return "", err
		}
	}
	deadline, err := redis.Int64(l.do("PEXPIRETIME", restore.Args[1]))
	switch {
	case replyError(err) != "":
		return replyError(err), nil
	case err != nil || deadline != replication.Unfinished:
		return busyKey, err
	}
	restore.Args = append(slices.Clip(restore.Args), []byte("REPLACE"))
	failures, err := l.run([]replication.Command{restore})
	return strings.Join(failures, ""), err
}

func (l *importConn) run(commands []replication.Command) (failures []string, err error) {
	batch, selects := replication.Selecting(&l.db, commands)
	for _, args := range batch {
		rest := make([]any, len(args)-1)
		for i, arg := range args[1:] {
			rest[i] = arg
		}
		if err := l.conn.Send(string(args[0]), rest...); err != nil {
			return nil, explain(l.address, err)
		}
	}
	if err := l.conn.Flush(); err != nil {
		return nil, explain(l.address, err)
	}
	for i := range batch {
		_, err := redis.ReceiveWithTimeout(l.conn, l.timeout)
		failure := redis.Error("")
		if err != nil && !errors.As(err, &failure) {
			return nil, explain(l.address, err)
		}
		if selects[i] {
			if failure != "" {
				return nil, fmt.Errorf("database %s: %s. The directive databases sets their number",
					batch[i][1], failure)
			}
			continue
		}
		failures = append(failures, string(failure))
	}
	return failures, nil
}
