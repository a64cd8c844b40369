package admin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/resp/command"
)

func restoreSpecs(sub func(command.Spec) command.Spec) []command.Spec {
	return []command.Spec{
		sub(command.Spec{
			Name: "write", Arity: -4, Usage: "(KEEP|REPLACE) <records> [<more> ...]",
			Flags: command.WriteFlag | command.DenyOOM, Complexity: "O(N) with the size of the objects",
			Summary: "Writes objects of a backup. With KEEP keys that exist stay as they are.", MayWait: backupWrite,
		}),
		sub(command.Spec{
			Name: "settings", Arity: -2, Usage: "[<name> <value> ...]", Complexity: "O(N) with the number of settings",
			Summary: "Returns the cluster-wide users, functions and directives, or sets them to end a restore.",
			MayWait: backupSettings, Secrets: command.SecretsFrom(2),
		}),
		sub(command.Spec{
			Name: "progress", Arity: -2, Usage: "[<text>]", Complexity: "O(1)",
			Summary: "Returns or records the progress of a restore. An empty text clears it.", MayWait: backupProgress,
		}),
	}
}

// BACKUP WRITE (KEEP | REPLACE) records [more …] → [written, kept, refused, error]
//
// Databases have the numbers that clients know. The counts are of keys, not of their parts. error is the reason for the
// first refusal. Further arguments continue the last record, because an object can be longer than an argument.
func backupWrite(r *command.Request) {
	keep := r.Is(2, "keep")
	if !keep && !r.Is(2, "replace") {
		r.FailSubcommand()
		return
	}
	all := r.Args[3]
	if len(r.Args) > 4 {
		all = slices.Concat(r.Args[3:]...)
	}
	quorum := ring.Quorum{Strict: ring.Strict} // a fallback would take every key for absent
	if keep {
		quorum = r.Handler.Cluster.OverlappingQuorum() // and so might a primary that has been down
	}
	var commands []*cluster.Command
	var continues []bool // the record continues a key
	for len(all) > 0 {
		record, rest, err := backup.Next(all)
		incomplete := len(record.Object) < record.Size && record.Form != backup.Range
		if err != nil || incomplete || record.Form == backup.Large || record.Form == backup.Rest {
			r.Fail("ERR " + backup.ErrMalformed.Error())
			return
		}
		if db, have := int(record.Key.DB), r.Settings().Databases; db >= have {
			r.Fail(fmt.Sprintf("%s: the backup has keys in database %d, and databases is %d. "+
				"Restart all nodes with databases %d or more", command.ErrDatabase, db, have, db+1))
			return
		}
		c := r.Command(importCommand(&record, keep)...)
		c.DB, c.Silent = r.Databases.Stored(record.Key.DB), true
		c.Quorum = c.Quorum.Or(quorum)
		commands, continues, all = append(commands, c),
			append(continues, record.Form != backup.Whole && record.Form != backup.First), rest
	}
	r.Execute(commands...)
	written, kept, refused := int64(0), int64(0), int64(0)
	failure := ""
	for i, c := range commands {
		switch {
		case command.Failed(c):
			refused++
			if refused == 1 {
				failure = command.FailureText(c)
			}
		case continues[i]:
		case string(c.Reply) == ":0\r\n":
			kept++
		default:
			written++
		}
	}
	w := r.Reply
	w.Array(4)
	w.Int(written)
	w.Int(kept)
	w.Int(refused)
	w.BulkString(failure)
}

// importCommand returns the command that writes a record.
func importCommand(record *backup.Record, keep bool) [][]byte {
	args := [][]byte{[]byte("kindred.import"), []byte(record.Key.Name), record.Object}
	switch record.Form {
	case backup.More:
		return append(args, []byte("more"), []byte("part"))
	case backup.Range:
		return append(args, []byte("at"), strconv.AppendInt(nil, int64(record.Size-len(record.Object)), 10))
	case backup.Last:
		return append(args, []byte("more"))
	case backup.First:
		args = append(args, []byte("part"))
	}
	if keep {
		args = append(args, []byte("nx"))
	}
	return args
}

// BACKUP SETTINGS → [name, value …]
// BACKUP SETTINGS name value [name value …] → OK, or [pattern, placement …]
//
// The placement rules of linked regions stay as they are, because a rule moves no data. The reply lists those that
// were left out.
func backupSettings(r *command.Request) {
	shared := r.Handler.Accounts.Shared
	if len(r.Args) == 2 {
		var out []string
		for _, s := range shared.List("") {
			if isBackedUp(s) {
				out = append(out, s.Name, string(s.Value))
			}
		}
		command.WriteStrings(r, out)
		return
	}
	if len(r.Args)%2 != 0 {
		r.FailSubcommand()
		return
	}
	// Settings are restored last, because they may change the password of the restoring user.
	changes := []metadata.Change{{Name: command.RestoreProgress, Deleted: true}}
	var leftOut []string
	for i := 2; i < len(r.Args); i += 2 {
		c := metadata.Change{Name: string(r.Args[i]), Value: append([]byte{}, r.Args[i+1]...)}
		if rule, ok := region.RuleOf(c.Name, c.Value); !ok || !r.Handler.Cluster.Regions().Linked() {
			changes = append(changes, c)
		} else if current, _ := shared.Get(c.Name); !slices.Equal(current, c.Value) {
			leftOut = append(leftOut, rule.Pattern, string(rule.Placement))
		}
	}
	switch err := r.Handler.RestoreSettings(r.Session, changes); {
	case err != nil:
		r.Fail(command.ErrorText(err))
	case len(leftOut) > 0:
		command.WriteStrings(r, leftOut)
	default:
		r.OK()
	}
}

// isBackedUp is false for the settings that tie a cluster to a restore, a followed Redis or other regions.
func isBackedUp(s metadata.Setting) bool {
	if _, ok := region.RuleOf(s.Name, s.Value); ok {
		return true
	}
	return !strings.HasPrefix(s.Name, "restore/") && !strings.HasPrefix(s.Name, command.FollowPrefix) &&
		!strings.HasPrefix(s.Name, region.SettingsPrefix)
}

// BACKUP PROGRESS [text] → the text, empty for none, or OK
func backupProgress(r *command.Request) {
	shared := r.Handler.Accounts.Shared
	if len(r.Args) == 2 {
		text, _ := shared.Get(command.RestoreProgress)
		r.Reply.Bulk(text)
		return
	}
	text := append([]byte{}, r.Args[2]...)
	change := metadata.Change{Name: command.RestoreProgress, Value: text, Deleted: len(text) == 0}
	if err := shared.Apply(change); err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	r.OK()
}
