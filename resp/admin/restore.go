package admin

import (
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/following"
)

func restoreSpecs(sub func(command.Spec) command.Spec) []command.Spec {
	return []command.Spec{
		sub(command.Spec{
			Name: "write", Arity: -4, Usage: "(KEEP|REPLACE) <records> [<more> ...]", Flags: command.WriteFlag | command.DenyOOM, Complexity: "O(N) with the size of the objects",
			Summary: "Writes objects of a backup. With KEEP keys that exist stay as they are.", MayWait: backupWrite,
		}),
		sub(command.Spec{
			Name: "settings", Arity: -2, Usage: "[<name> <value> ...]", Complexity: "O(N) with the number of settings",
			Summary: "Returns what the cluster shares: users, functions and directives. Or ends a restore by changing them.", MayWait: backupSettings,
		}),
		sub(command.Spec{
			Name: "progress", Arity: -2, Usage: "[<text>]", Complexity: "O(1)",
			Summary: "Returns or notes how far a restore has come; an empty text ends that.", MayWait: backupProgress,
		}),
	}
}

// BACKUP WRITE (KEEP | REPLACE) records [more …] → [written, kept, refused, error]
//
// Databases are named as clients know them. Keys are counted, and not their parts. Of those that were refused error says why, for the first. More arguments go on with the last record:
// an object can be longer than an argument.
func backupWrite(r *command.Request) {
	keep := r.Is(2, "keep")
	if !keep && !r.Is(2, "replace") {
		r.FailSubcommand()
		return
	}
	all := r.Args[3]
	if len(r.Args) > 4 {
		all = nil
		for _, arg := range r.Args[3:] {
			all = append(all, arg...)
		}
	}
	var commands []*cluster.Command
	var goesOn []bool // of what makes no key
	for len(all) > 0 {
		record, rest, err := backup.Next(all)
		if err != nil || len(record.Object) < record.Size || record.Form == backup.Large || record.Form == backup.Rest {
			r.Fail("ERR " + backup.ErrMalformed.Error())
			return
		}
		if int(record.Key.DB) >= r.Settings().Databases {
			r.Fail(command.ErrDatabase)
			return
		}
		c := r.Command(importing(&record, keep)...)
		c.DB, c.Silent = r.Databases.Stored(record.Key.DB), true
		commands, goesOn, all = append(commands, c), append(goesOn, record.Form == backup.More || record.Form == backup.Last), rest
	}
	r.Execute(commands...)
	written, kept, refused := int64(0), int64(0), int64(0)
	fault := ""
	for i, c := range commands {
		switch {
		case command.Failed(c):
			if refused++; refused == 1 {
				fault = command.FaultOf(c)
			}
		case goesOn[i]:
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
	w.BulkString(fault)
}

// importing is the command that writes a record.
func importing(record *backup.Record, keep bool) [][]byte {
	args := [][]byte{[]byte("kindred.import"), []byte(record.Key.Name), record.Object}
	switch record.Form {
	case backup.More:
		return append(args, []byte("more"), []byte("part"))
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

// progressName is the setting that tells of a restore under way.
const progressName = "restore/progress"

// BACKUP SETTINGS [name value …] → [name, value …], or OK
func backupSettings(r *command.Request) {
	shared := r.Handler.Accounts.Shared
	if len(r.Args) == 2 {
		var out []string
		for _, s := range shared.List("") {
			if !strings.HasPrefix(s.Name, "restore/") && !strings.HasPrefix(s.Name, following.Prefix) {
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
	changes := []metadata.Change{{Name: progressName, Deleted: true}} // they come last, and may change the password of the user that brings them
	for i := 2; i < len(r.Args); i += 2 {
		changes = append(changes, metadata.Change{Name: string(r.Args[i]), Value: append([]byte{}, r.Args[i+1]...)})
	}
	if err := shared.Apply(changes...); err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	r.OK()
}

// BACKUP PROGRESS [text] → the text, empty for none, or OK
func backupProgress(r *command.Request) {
	shared := r.Handler.Accounts.Shared
	if len(r.Args) == 2 {
		text, _ := shared.Get(progressName)
		r.Reply.Bulk(text)
		return
	}
	change := metadata.Change{Name: progressName, Value: append([]byte{}, r.Args[2]...), Deleted: len(r.Args[2]) == 0}
	if err := shared.Apply(change); err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	r.OK()
}
