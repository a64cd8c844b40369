package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/server/archive"
)

// RestoreCommand is kindred restore.
type RestoreCommand struct {
	Server
	From     string   `arg:"" name:"from" help:"The folder or s3://BUCKET/PREFIX that kindred backup wrote to."`
	At       string   `placeholder:"TIME" help:"Bring the newest backup that is no later, as 2026-03-01T18:00 in UTC, or one by the name that kindred backup --list shows."`
	Match    []string `placeholder:"PATTERN" help:"Only keys that match a pattern of KEYS; may be given several times."`
	DB       []int    `short:"n" placeholder:"DB" help:"Only this database; may be given several times."`
	Keep     bool     `help:"Keys that exist stay as they are."`
	Replace  bool     `help:"Keys of the backup take the place of those that exist. Other keys stay."`
	Settings bool     `help:"Bring users, functions, scripts and shared directives, too. That goes without saying when all is brought to an empty cluster."`
}

// restoreAnswer is its JSON.
type restoreAnswer struct {
	Backup   string `json:"backup"`
	Time     int64  `json:"time"`
	Resumed  bool   `json:"resumed"`
	Written  int64  `json:"written"`
	Kept     int64  `json:"kept"`
	Settings int    `json:"settings"`
}

// restoreMark is what the cluster notes of a restore under way, so that it can be gone on with from anywhere.
type restoreMark struct {
	// What names the backup and the options.
	What string `json:"what"`
	// Done is how many units are complete, from the first on.
	Done int `json:"done"`
}

// Run writes a backup to the cluster.
func (c *RestoreCommand) Run(out io.Writer) error {
	ctx, cancel := interruptible()
	defer cancel()
	if c.Keep && c.Replace {
		return errors.New("--keep and --replace exclude each other")
	}
	storage, err := archive.Open(c.From)
	if err != nil {
		return err
	}
	from := archive.Archive{Storage: storage}
	all, err := from.Backups(ctx)
	if err != nil {
		return err
	}
	if len(all) == 0 {
		return fmt.Errorf("%s has no backup", c.From)
	}
	node, members, err := c.meet()
	if err != nil {
		return err
	}
	defer node.close()
	m, err := pick(all, c.At, originOf(node, members), c.From)
	if err != nil {
		return err
	}
	r := &restorer{RestoreCommand: c, ctx: ctx, manifest: m, members: members, tell: newTeller()}
	if err := r.prepare(node); err != nil {
		return err
	}
	if r.reader, err = from.Open(ctx, m); err != nil {
		return err
	}
	switch err := r.run(); {
	case err != nil && r.resumable:
		return fmt.Errorf("%w\nthe same command goes on from here", err)
	case err != nil:
		return fmt.Errorf("%w\nrepeat the command with --keep or --replace", err)
	}
	r.answer.Backup, r.answer.Time = m.Name, m.Time.UnixMilli()
	return c.show(out, &r.answer, r.answer.write)
}

func (a *restoreAnswer) write(out io.Writer) error {
	_, err := fmt.Fprintf(out, "%s: %s written, %d kept as they were, %s brought\n", a.Backup, plural(int(a.Written), "key"), a.Kept, plural(a.Settings, "shared setting"))
	return err
}

// pick finds the backup that is meant: by its name, or the newest that is no later than a time.
func pick(all []*archive.Manifest, at string, target archive.Origin, where string) (*archive.Manifest, error) {
	for _, m := range all {
		if m.Name == at {
			return m, nil
		}
	}
	all, err := candidates(all, target, where)
	if err != nil {
		return nil, err
	}
	if at == "" {
		return all[len(all)-1], nil
	}
	var limit time.Time
	for _, form := range []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04", "2006-01-02 15:04:05", "2006-01-02 15:04", "2006-01-02"} {
		if limit, err = time.Parse(form, at); err == nil {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%q is neither the name of a backup nor a time as 2006-01-02T15:04", at)
	}
	for _, m := range slices.Backward(all) {
		if !m.Time.After(limit) {
			return m, nil
		}
	}
	return nil, fmt.Errorf("the oldest backup is of %s", all[0].Time.UTC().Format(time.RFC3339))
}

// restorer writes one backup.
type restorer struct {
	*RestoreCommand
	ctx      context.Context
	manifest *archive.Manifest
	reader   *archive.Reader
	members  []member
	mark     restoreMark
	settings bool
	// resumable says that the cluster can record the progress: a release without the BACKUP command cannot.
	resumable bool

	mu       sync.Mutex // guards the rest
	answer   restoreAnswer
	complete map[int]bool // units behind mark.Done
	noted    time.Time
	tell     *teller
}

// prepare finds out whether the cluster may be written to, and whether this goes on with what was begun.
func (r *restorer) prepare(node *client) (err error) {
	what, err := json.Marshal([]any{r.manifest.Name, r.manifest.Index, r.Match, r.DB, r.Keep, r.Replace, r.Settings})
	if err != nil {
		return err
	}
	text, err := redis.Bytes(node.do("BACKUP", "PROGRESS"))
	r.resumable = err == nil
	switch {
	case unknown(err) && !r.manifest.Logical:
		return fmt.Errorf("%w: this backup is of a newer version of Kindred than the cluster", err)
	case err != nil && !unknown(err):
		return err
	}
	whole := len(r.Match)+len(r.DB) == 0
	r.settings, r.complete = r.Settings || whole && !r.Keep && !r.Replace, map[int]bool{}
	if len(text) > 0 && json.Unmarshal(text, &r.mark) == nil && r.mark.What == string(what) {
		r.answer.Resumed = true
		return nil
	}
	r.mark = restoreMark{What: string(what)}
	if r.Keep || r.Replace {
		return nil
	}
	info, err := node.info("keyspace")
	if err != nil {
		return err
	}
	for name := range info {
		if strings.HasPrefix(name, "db") {
			return errors.New("the cluster has keys: --keep leaves those that exist as they are, --replace puts the backup's in their place")
		}
	}
	return nil
}

// restoredAtOnce is how many units are written at a time.
const restoredAtOnce = 4

// run writes all units that are not done.
func (r *restorer) run() error {
	if err := r.note(true); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(r.ctx)
	defer cancel(nil)
	units := make(chan int)
	var all sync.WaitGroup
	for i := range restoredAtOnce {
		all.Go(func() {
			w := &restoreWriter{restorer: r, ctx: ctx, next: i}
			defer w.close()
			for unit := range units {
				if err := w.unit(unit); err != nil {
					cancel(err)
					return
				}
				if err := r.done(unit); err != nil {
					cancel(err)
					return
				}
			}
		})
	}
	for unit := r.mark.Done; unit < r.reader.Units() && ctx.Err() == nil; unit++ {
		select {
		case units <- unit:
		case <-ctx.Done():
		}
	}
	close(units)
	all.Wait()
	if err := context.Cause(ctx); err != nil {
		return errors.Join(err, r.note(true))
	}
	if !r.resumable {
		return nil
	}
	if r.settings && len(r.manifest.Settings) > 0 {
		return r.share()
	}
	_, err := r.anyNode(0, func(c *client) (any, error) { return c.do("BACKUP", "PROGRESS", "") })
	return err
}

// done notes that a unit is complete.
func (r *restorer) done(unit int) error {
	r.mu.Lock()
	r.complete[unit] = true
	for r.complete[r.mark.Done] {
		delete(r.complete, r.mark.Done)
		r.mark.Done++
	}
	r.tell.say("%d%% restored: %d keys", 100*r.mark.Done/r.reader.Units(), r.answer.Written)
	r.mu.Unlock()
	return r.note(false)
}

// note has the cluster know how far this is, now or when it is time.
func (r *restorer) note(now bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.resumable || !now && time.Since(r.noted) < tellerPause {
		return nil
	}
	r.noted = time.Now()
	text, err := json.Marshal(r.mark)
	if err != nil {
		return err
	}
	_, err = r.anyNode(0, func(c *client) (any, error) { return c.do("BACKUP", "PROGRESS", text) })
	return err
}

// share brings what is the cluster's and no key. It comes last, and ends the restore: it may change the password that this program came in with.
func (r *restorer) share() error {
	args := []any{"SETTINGS"}
	for _, s := range r.manifest.Settings {
		args = append(args, s.Name, s.Value)
	}
	r.answer.Settings = len(r.manifest.Settings)
	_, err := r.anyNode(0, func(c *client) (any, error) { return c.slowly("BACKUP", args...) })
	return err
}

// anyNode asks the first node that can be reached, from one on.
func (r *restorer) anyNode(first int, ask func(*client) (any, error)) (reply any, err error) {
	for i := range r.members {
		m := &r.members[(first+i)%len(r.members)]
		var c *client
		if c, err = r.connectTo(r.addressOf(m)); err != nil {
			continue
		}
		reply, err = ask(c)
		c.close()
		if err == nil || !isNoConnection(err) {
			return reply, err
		}
	}
	return nil, err
}

// shown is what clients call the database that a record is of.
func (r *restorer) shown(record *backup.Record) int {
	if db := int(record.Key.DB); db < len(r.manifest.Databases) {
		return r.manifest.Databases[db]
	}
	return int(record.Key.DB)
}

// warn tells of a fault that is being got over.
func warn(err error) { fmt.Fprintf(os.Stderr, "tried again: %v\n", err) }
