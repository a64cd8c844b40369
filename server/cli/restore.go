package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/server/archive"
)

// RestoreCommand is kindred restore.
type RestoreCommand struct {
	Server
	From     string   `arg:"" name:"from" help:"The folder or s3://BUCKET/PREFIX that kindred backup wrote to."`
	At       string   `placeholder:"TIME" help:"Restore the latest state up to a UTC time such as 2026-03-01T18:00:05, or a backup named by kindred backup --list."`
	Match    []string `sep:"none" placeholder:"PATTERN" help:"Only keys that match a KEYS pattern; may be repeated."`
	DB       []int    `short:"n" placeholder:"DB" help:"Only this database; may be given several times."`
	Keep     bool     `help:"Keys that exist stay as they are."`
	Replace  bool     `help:"Replace existing keys that are in the backup. Other keys stay."`
	Partial  bool     `help:"Restore what is left of a backup with missing or damaged files, and then fail."`
	Settings bool     `help:"Also restore users, functions, scripts and shared directives. Implied by a full restore to an empty cluster."`
}

// restoreResult is the JSON output of kindred restore.
type restoreResult struct {
	Backup   string `json:"backup"`
	Time     int64  `json:"time"`
	Resumed  bool   `json:"resumed"`
	Written  int64  `json:"written"`
	Kept     int64  `json:"kept"`
	Settings int    `json:"settings"`
	// RulesLeftOut are the placement rules that linked regions have not taken.
	RulesLeftOut []regionRule `json:"rules_left_out,omitempty"`
	// Continuous means that Time may be later than the backup.
	Continuous bool `json:"continuous,omitempty"`
	// Incomplete is that of the backup.
	Incomplete bool `json:"incomplete,omitempty"`
}

// restoreCheckpoint is the progress of a restore. It is stored in the cluster, so that any machine can resume.
type restoreCheckpoint struct {
	// What names the options.
	What string `json:"what"`
	// Backup, Index and Until are what was chosen, since later backups and journal segments would change the choice.
	Backup string      `json:"backup"`
	Index  string      `json:"index"`
	Until  causal.Time `json:"until,string"`
	Saved  time.Time   `json:"saved"`
	// JournalDamage is why Until is earlier than was asked for, if it is.
	JournalDamage string `json:"journal_damage,omitempty"`
	// Done is the number of leading units that are complete.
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
	node, err := c.fittest(nil)
	if err != nil {
		return err
	}
	defer node.close()
	node.warnIfUnfit()
	c.pin(node.client, node.members)
	m, err := c.pick(ctx, from, all, *c.origin)
	if err != nil {
		return err
	}
	r := &restorer{RestoreCommand: c, ctx: ctx, manifest: m, contact: c.Server, reporter: newReporter()}
	r.members = slices.DeleteFunc(slices.Clone(node.members), func(m member) bool { return !m.Alive })
	r.hadFit = node.fitness == nodeFit
	defer r.replay.close()
	if err := r.prepare(node.client, all); err != nil {
		return err
	}
	if err := r.open(from); err != nil {
		return err
	}
	switch err := r.run(); {
	case err != nil && r.resumable:
		return fmt.Errorf("%w\nrun the same command again to resume", errors.Join(err, r.endedEarly()))
	case err != nil:
		return fmt.Errorf("%w\nrepeat the command with --keep or --replace", err)
	}
	r.result.Backup, r.result.Time = r.manifest.Name, r.replay.reached.UnixMilli()
	r.result.Continuous, r.result.Incomplete = r.manifest.Journal.Run != 0, r.manifest.Incomplete
	return cmp.Or(c.show(out, &r.result, r.result.write), r.endedEarly(), r.replay.incomplete())
}

func (a *restoreResult) write(out io.Writer) error {
	_, err := fmt.Fprintf(out, "%s: %s written, %d kept, %s restored\n",
		a.Backup, plural(int(a.Written), "key"), a.Kept, plural(a.Settings, "shared setting"))
	for _, rule := range a.RulesLeftOut {
		if err == nil {
			_, err = fmt.Fprintf(out, "Not restored, because regions are linked: kindred region place %q %s\n",
				string(rule.Pattern), plain(rule.Placement))
		}
	}
	if err == nil && a.Resumed {
		_, err = fmt.Fprintln(out, "An interrupted restore was resumed. Its keys are not counted.")
	}
	if err == nil && a.Incomplete {
		_, err = fmt.Fprintln(out, "The backup is incomplete: too many nodes were down, so writes may be missing.")
	}
	if err == nil && a.Continuous {
		_, err = fmt.Fprintf(out, "The keys are as of %s.\n", timeText(time.UnixMilli(a.Time)))
	}
	return err
}

// pick selects a backup by name, or the one that gives the latest state up to a time.
func (c *RestoreCommand) pick(
	ctx context.Context, from archive.Archive, all []*archive.Manifest, target archive.Origin,
) (*archive.Manifest, error) {
	for _, m := range all {
		if m.Name == c.At {
			return m, nil
		}
	}
	all, err := candidates(all, target, c.From)
	if err != nil {
		return nil, err
	}
	if c.At != "" {
		limit, err := parseAt(c.At)
		if err != nil {
			return nil, err
		}
		if all[0].Time.After(limit) {
			return nil, fmt.Errorf("the oldest backup is from %s", all[0].Time.UTC().Format(time.RFC3339))
		}
		all = slices.DeleteFunc(slices.Clone(all), func(m *archive.Manifest) bool { return m.Time.After(limit) })
	}
	return from.Latest(ctx, all)
}

func parseAt(at string) (time.Time, error) {
	for _, form := range []string{
		time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04", "2006-01-02 15:04:05",
		"2006-01-02 15:04", "2006-01-02",
	} {
		if t, err := time.Parse(form, at); err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q is neither the name of a backup nor a time like 2006-01-02T15:04", at)
}

// open reads the index of the backup, and the journal that follows it, unless the backup was chosen by name.
func (r *restorer) open(from archive.Archive) (err error) {
	r.replay.reached = r.manifest.Time
	if r.reader, err = from.Open(r.ctx, r.manifest); err != nil {
		return err
	}
	defer func() {
		if archive.IsDamage(err) && !r.Partial {
			err = fmt.Errorf("%w\n--partial restores what is left", err)
		}
	}()
	if !r.Partial {
		err = r.reader.Check(r.ctx, r.checkpoint.Done)
	}
	if err != nil || r.manifest.Journal.Run == 0 || r.At == r.manifest.Name {
		return err
	}
	until := causal.Time(math.MaxUint64)
	if r.result.Resumed {
		until = r.checkpoint.Until
	} else if at, err := parseAt(r.At); err == nil {
		until = causal.TimeAt(at.UnixMilli())
	}
	return r.loadReplay(from, until)
}

// units returns the number of units. The keys that the journal has changed are the last.
func (r *restorer) units() int { return r.reader.Units() + min(1, len(r.replay.keys)) }

// restorer writes one backup.
type restorer struct {
	*RestoreCommand
	ctx        context.Context
	manifest   *archive.Manifest
	reader     *archive.Reader
	replay     changedKeys
	members    []member // those that the contact node reaches
	checkpoint restoreCheckpoint
	settings   bool
	// resumable means that the cluster can record the progress: a release without the BACKUP command cannot.
	resumable bool
	// hadFit means that the restore began on a fit node. It then fails rather than go on without one.
	hadFit bool

	mu       sync.Mutex // guards the rest
	contact  Server     // for cluster-wide state
	result   restoreResult
	complete map[int]bool // completed units after checkpoint.Done
	// incomplete names the rejected keys. Their units are not complete, so a resumed restore tries them again.
	incomplete error
	reporter   *reporter
}

// resumeWithin is how long an interrupted restore is resumed. It takes precedence over newer backups.
const resumeWithin = 24 * time.Hour

// prepare checks that the cluster may be written to, and whether this run resumes an earlier one.
func (r *restorer) prepare(node *client, all []*archive.Manifest) (err error) {
	if err := r.checkUnlinked(node); err != nil {
		return err
	}
	var match []binaryText
	for _, pattern := range r.Match {
		match = append(match, binaryText(pattern))
	}
	what, err := json.Marshal([]any{r.At, match, r.DB, r.Keep, r.Replace, r.Settings})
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
	r.settings, r.complete = r.Settings || (whole && !r.Keep && !r.Replace), map[int]bool{}
	if earlier := &r.checkpoint; len(text) > 0 && json.Unmarshal(text, earlier) == nil && earlier.What == string(what) {
		for _, m := range all {
			if m.Name == earlier.Backup && m.Index == earlier.Index && time.Since(earlier.Saved) < resumeWithin {
				fmt.Fprintf(os.Stderr, "resuming the restore of %s; to restore another state, use --at\n", m.Name)
				r.manifest, r.result.Resumed = m, true
				return nil
			}
		}
	}
	r.checkpoint = restoreCheckpoint{What: string(what), Backup: r.manifest.Name, Index: r.manifest.Index}
	if r.Keep || r.Replace {
		return nil
	}
	switch occupied, err := r.hasKeys(); {
	case err != nil:
		return fmt.Errorf("cannot tell whether the cluster is empty: %w\n%s; if it is empty, use --keep --settings",
			err, keepOrReplace)
	case occupied:
		return errors.New("the cluster has keys: " + keepOrReplace)
	}
	return nil
}

const keepOrReplace = "--keep keeps existing keys, --replace overwrites them"

// checkUnlinked keeps a linked region from counting as empty: it may be loading, or the keys may have other homes.
func (r *restorer) checkUnlinked(node *client) error {
	if r.Keep || r.Replace {
		return nil
	}
	info, err := node.info("kindred")
	if err != nil || !isLinked(info) {
		return err
	}
	return errors.New("regions are linked, so this would restore keys and users to all of them, even deleted ones: " +
		keepOrReplace + "; if all regions are empty, use --keep --settings")
}

// restoreWorkers is the number of units written concurrently.
const restoreWorkers = 4

// run writes all units that are not done.
func (r *restorer) run() error {
	if err := r.saveCheckpoint(true); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(r.ctx)
	defer cancel(nil)
	units := make(chan int)
	var all sync.WaitGroup
	for i := range restoreWorkers {
		all.Go(func() {
			w := &restoreWriter{restorer: r, ctx: ctx, next: i}
			defer w.close()
			for unit := range units {
				if err := w.unit(unit); err != nil {
					cancel(err)
					return
				}
				if w.rejected != nil {
					continue
				}
				if err := r.done(unit); err != nil {
					cancel(err)
					return
				}
			}
		})
	}
	for unit := r.checkpoint.Done; unit < r.units() && ctx.Err() == nil; unit++ {
		select {
		case units <- unit:
		case <-ctx.Done():
		}
	}
	close(units)
	all.Wait()
	if err := errors.Join(context.Cause(ctx), r.incomplete); err != nil {
		return errors.Join(err, r.saveCheckpoint(true))
	}
	if !r.resumable {
		return nil
	}
	if r.settings && len(r.manifest.Settings) > 0 {
		return r.restoreSettings()
	}
	return r.onFittest(func(c *client) (any, error) { return c.do("BACKUP", "PROGRESS", "") })
}

// done records that a unit is complete.
func (r *restorer) done(unit int) error {
	r.mu.Lock()
	r.complete[unit] = true
	for r.complete[r.checkpoint.Done] {
		delete(r.complete, r.checkpoint.Done)
		r.checkpoint.Done++
	}
	r.reporter.printf("%d%% restored: %d keys", 100*r.checkpoint.Done/r.units(), r.result.Written)
	r.mu.Unlock()
	return r.saveCheckpoint(false)
}

// saveCheckpoint stores the progress in the cluster, immediately or if it is due.
func (r *restorer) saveCheckpoint(now bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.resumable || (!now && time.Since(r.checkpoint.Saved) < reportInterval) {
		return nil
	}
	r.checkpoint.Saved = time.Now()
	text, err := json.Marshal(r.checkpoint)
	if err != nil {
		return err
	}
	return r.onFittest(func(c *client) (any, error) { return c.do("BACKUP", "PROGRESS", text) })
}

// restoreSettings restores the cluster-wide settings and ends the restore. It comes last because it may change this
// program's password.
func (r *restorer) restoreSettings() error {
	args := []any{"SETTINGS"}
	for _, s := range r.manifest.Settings {
		args = append(args, s.Name, s.Value)
	}
	return r.onFittest(func(c *client) (any, error) {
		reply, err := c.doSlow("BACKUP", args...)
		leftOut, _ := redis.Strings(reply, err) // none if it is OK
		for i := 0; i+1 < len(leftOut); i += 2 {
			r.result.RulesLeftOut = append(r.result.RulesLeftOut, regionRule{binaryText(leftOut[i]), leftOut[i+1]})
		}
		r.result.Settings = len(r.manifest.Settings) - len(r.result.RulesLeftOut)
		return reply, err
	})
}

// onFittest runs a request on the fittest node, and again if that node is lost. Workers must hold mu.
func (r *restorer) onFittest(ask func(*client) (any, error)) (err error) {
	for range r.members {
		var node *candidate
		if node, err = r.contact.fittest(r.members); err != nil {
			return err
		}
		if r.hadFit {
			err = node.unfit()
		}
		if err == nil {
			_, err = ask(node.client)
		}
		node.close()
		if !errors.As(err, new(nodeError)) || !isNoConnection(err) {
			break
		}
	}
	return err
}

// clientDB returns the client-visible number of a key's database.
func (r *restorer) clientDB(key object.Key) int {
	if db := int(key.DB); db < len(r.manifest.Databases) {
		return r.manifest.Databases[db]
	}
	return int(key.DB)
}

// warn reports an error that will be retried.
func warn(err error) { fmt.Fprintf(os.Stderr, "retrying: %v\n", err) }
