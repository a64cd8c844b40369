package replication_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/redis"
	"github.com/kindredkv/kindred/resp/replication"
)

// recorder is a node a round trip away. It logs what takes effect; a refused command aborts its transaction.
type recorder struct {
	refuse       func(line string) (errText string)
	log, refused []string
	transactions int
	wantErr      error
}

func (r *recorder) Run(commands []replication.Command) (errs []string, err error) {
	time.Sleep(time.Millisecond) // fake time
	begin, abort := 0, ""
	for _, c := range commands {
		line, errText := string(bytes.Join(c.Args, []byte(" "))), ""
		if r.refuse != nil {
			errText = r.refuse(line)
		}
		switch {
		case line == "MULTI":
			begin, abort = len(r.log), ""
			r.transactions++
		case line == "EXEC" && abort+errText != "":
			r.log, errText = r.log[:begin], abort+errText
		case errText != "":
			abort = "EXECABORT"
		case line != "EXEC":
			r.log = append(r.log, line)
		}
		errs = append(errs, errText)
	}
	return errs, nil
}

// apply applies a unit for each text, whose commands are separated by semicolons.
func (r *recorder) apply(t *testing.T, units []string) {
	synctest.Test(t, func(t *testing.T) {
		a := replication.NewApplier(replication.ApplierOptions{
			Table: redis.Table(), Conns: []replication.Conn{r},
			Refused: func(u *replication.Unit, text string) {
				r.refused = append(r.refused, replication.Reason(u, text))
			},
		})
		defer a.Close()
		for i, text := range units {
			u := &replication.Unit{End: int64(i + 1)}
			for line := range strings.SplitSeq(text, ";") {
				if args := bytes.Fields([]byte(line)); string(args[0]) == "PUBLISH" {
					u.Messages = append(u.Messages, args)
				} else {
					u.Commands = append(u.Commands, args)
				}
			}
			if err := a.Do(u); err != nil {
				t.Fatal(err)
			}
		}
		if err := a.Wait(); !errors.Is(err, r.wantErr) {
			t.Fatalf("%v, want %v", err, r.wantErr)
		}
	})
}

// jobs returns the stream of a job queue.
func jobs(n int) (units []string) {
	for i := range n {
		units = append(units, fmt.Sprintf("SET lock%d 1", i), fmt.Sprintf("DEL lock%d;RPUSH queue %[1]d", i),
			fmt.Sprint("PUBLISH added ", i))
	}
	return units
}

func TestUnitsOnSeveralSlotsShareTransactions(t *testing.T) {
	const n = 1000
	var r recorder
	r.apply(t, jobs(n))
	if r.transactions > n/100 || len(r.log) != 4*n {
		t.Errorf("%d commands in %d transactions", len(r.log), r.transactions)
	}
	for i := range n {
		if slices.Index(r.log, fmt.Sprint("PUBLISH added ", i)) < slices.Index(r.log, fmt.Sprint("RPUSH queue ", i)) {
			t.Fatalf("message %d has overtaken its job", i)
		}
	}
}

func TestARefusedUnitTakesNoOtherAlong(t *testing.T) {
	r := recorder{refuse: func(line string) string { return map[string]string{"DEL lock7": "ERR no"}[line] }}
	r.apply(t, jobs(20))
	if len(r.log) != 4*20-2 || slices.Contains(r.log, "RPUSH queue 7") ||
		!slices.Equal(r.refused, []string{`DEL "lock7": ERR no`}) {
		t.Errorf("%q ran, and %q were refused", r.log, r.refused)
	}
}

// An append-only file is replayed without checkpoints.
func TestAFullDiskRepeatsNoCommandOfAFile(t *testing.T) {
	r := recorder{refuse: refuseOnce("RPUSH l c", command.ErrDiskFull)}
	units := []string{"RPUSH l a", "RPUSH l b", "RPUSH l c", "LPOP l"}
	if r.apply(t, units); !slices.Equal(r.log, units) {
		t.Errorf("%q ran", r.log)
	}
}

func TestACommandOfAFileThatMayHaveTakenEffectIsNotRepeated(t *testing.T) {
	for _, row := range []struct {
		unit, fails string
		want        error
	}{
		{"INCR a", "INCR a", replication.ErrInDoubt},
		{"INCR a;INCR b", "EXEC", replication.ErrInDoubt},
		{"SET a 1", "SET a 1", nil},
	} {
		r := recorder{refuse: refuseOnce(row.fails, "NOQUORUM too few replicas confirmed it"), wantErr: row.want}
		r.apply(t, []string{row.unit})
	}
	// Its failure is not the first on the connection.
	set, incr := refuseOnce("SET a 1", "CLUSTERDOWN"), refuseOnce("INCR b", "NOQUORUM")
	r := recorder{refuse: func(line string) string { return set(line) + incr(line) }, wantErr: replication.ErrInDoubt}
	r.apply(t, []string{"SET a 1", "INCR b"})
}

func TestMemoryThatFillsBeforeExecOnlyDelaysAUnit(t *testing.T) {
	r := recorder{refuse: refuseOnce("EXEC", command.ErrExecOOM.Error())}
	if r.apply(t, []string{"INCR a;INCR b"}); len(r.log) != 2 || len(r.refused) > 0 {
		t.Errorf("%q ran, and %q were refused", r.log, r.refused)
	}
}

func refuseOnce(line, errText string) func(string) string {
	left := map[string]string{line: errText}
	return func(line string) string {
		defer delete(left, line)
		return left[line]
	}
}

// A transaction that is aborted has not run its SELECT, and other groups follow it on the connection.
func TestDatabaseIsSelectedAgainAfterATransactionThatChangesIt(t *testing.T) {
	var commands []replication.Command
	for i, name := range strings.Fields("MULTI A B EXEC MULTI C EXEC D") {
		commands = append(commands, replication.Command{Database: min(i/2, 1), Args: [][]byte{[]byte(name)}})
	}
	batch, _ := replication.Selecting(new(int), commands)
	const want = "[[MULTI] [A] [SELECT 1] [B] [EXEC] [SELECT 1] [MULTI] [C] [EXEC] [D]]"
	if got := fmt.Sprintf("%s", batch); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
