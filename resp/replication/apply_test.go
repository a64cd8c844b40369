package replication_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/redis"
	"github.com/kindredkv/kindred/resp/replication"
)

// store is a node that fails at random: it rejects a command, or leaves its outcome in doubt.
type store struct {
	mu        sync.Mutex // guards all of it
	rng       *rand.Rand
	values    map[string]string
	failOneIn int // one in this many transactions or single commands fails; 0: none
	left      int // commands until it goes down; negative: never
}

var errGone = errors.New("gone")

func (s *store) Run(commands []replication.Command) (errs []string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var queue []replication.Command
	inside := false
	for _, c := range commands {
		s.left--
		if s.left == 0 {
			return nil, errGone
		}
		errText := ""
		switch name := string(c.Args[0]); {
		case name == "MULTI":
			inside, queue = true, nil
		case name == "EXEC":
			inside = false
			if errText = s.together(queue); strings.HasPrefix(errText, "ERR") {
				errs[len(errs)-1], errText = errText, "" // of a queued command
			}
		case inside:
			queue = append(queue, c)
		default:
			errText = s.together([]replication.Command{c})
		}
		errs = append(errs, errText)
	}
	return errs, nil
}

// together runs commands atomically or not at all, and may leave the outcome in doubt.
func (s *store) together(commands []replication.Command) (errText string) {
	if s.failOneIn > 0 && s.rng.IntN(s.failOneIn) == 0 {
		if s.rng.IntN(2) == 0 {
			s.do(commands)
		}
		return "NOQUORUM too few replicas confirmed it"
	}
	return s.do(commands)
}

func (s *store) do(commands []replication.Command) (errText string) {
	for _, c := range commands {
		key := ""
		if len(c.Args) > 1 {
			key = fmt.Sprint(c.Database, string(c.Args[1]))
		}
		switch name := strings.ToUpper(string(c.Args[0])); name {
		case "SET":
			s.values[key] = string(c.Args[2])
		case "KINDRED.MARK":
			s.values[fmt.Sprint(command.CheckpointDatabase, string(c.Args[1]))] = string(c.Args[2])
		case "APPEND":
			s.values[key] += string(c.Args[2])
		case "DEL":
			delete(s.values, key)
		case "RENAME", "MOVE":
			to := fmt.Sprint(c.Database, string(c.Args[2]))
			if name == "MOVE" {
				to = string(c.Args[2]) + string(c.Args[1])
			}
			if value, ok := s.values[key]; ok {
				delete(s.values, key)
				s.values[to] = value
			} else {
				errText = "ERR no such key"
			}
		case "FLUSHDB":
			maps.DeleteFunc(s.values, func(k, _ string) bool {
				return strings.HasPrefix(k, fmt.Sprint(c.Database)) && !strings.HasPrefix(k, "255")
			})
		default:
			panic(name)
		}
	}
	return errText
}

func (s *store) ReadMark(name string) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return []byte(s.values[fmt.Sprint(command.CheckpointDatabase, name)]), nil
}

// marks returns the checkpoints that a new applier finds.
func (s *store) marks(source string) map[replication.Checkpoint]int64 {
	found := map[replication.Checkpoint]int64{}
	for key, text := range s.values {
		name, ok := strings.CutPrefix(key, "255")
		if end := replication.ParseCheckpoint(source, []byte(text)); ok && end > 0 {
			_, db, _ := strings.Cut(name, "}")
			n, _ := strconv.Atoi(db)
			found[replication.Checkpoint{Slot: object.SlotOf(name), Database: n}] = end
		}
	}
	return found
}

func (s *store) conns(n int) (list []replication.Conn) {
	for range n {
		list = append(list, s)
	}
	return list
}

// draw makes a stream of commands on few keys.
func draw(rng *rand.Rand, n int) (units []*replication.Unit) {
	for i := range n {
		key := func() string { return "k" + strconv.Itoa(rng.IntN(6)) }
		db, line := rng.IntN(2), fmt.Sprintf("APPEND %s %d,", key(), i)
		switch c := rng.IntN(100); {
		case c < 30:
			line = fmt.Sprintf("SET %s %d:", key(), i)
		case c < 35:
			line = fmt.Sprintf("DEL %s %s %s", key(), key(), key())
		case c < 39:
			line = fmt.Sprintf("RENAME %s %s", key(), key())
		case c < 40:
			line = "FLUSHDB"
		case c < 50:
			line = fmt.Sprintf("APPEND %s %d/;APPEND %s %d|", key(), i, key(), i)
		case c < 56:
			line = fmt.Sprintf("MOVE %s %d", key(), 1-db)
		case c < 60: // fills its group, so that later units overtake each other
			line = fmt.Sprintf("SET %s %s", key(), strings.Repeat("x", 300<<10))
		}
		u := &replication.Unit{Database: db, Begin: int64(i) + 1, End: int64(i) + 2}
		for part := range strings.SplitSeq(line, ";") {
			var args [][]byte
			for word := range strings.FieldsSeq(part) {
				args = append(args, []byte(word))
			}
			u.Commands = append(u.Commands, args)
		}
		units = append(units, u)
	}
	return units
}

func shown(values map[string]string) map[string]string {
	out := maps.Clone(values)
	maps.DeleteFunc(out, func(k, _ string) bool { return strings.HasPrefix(k, "255") })
	return out
}

// However often a follower restarts from its last applied offset, each command takes effect once, in order.
func TestOnce(t *testing.T) {
	table := redis.Table()
	for seed := range uint64(60) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 1))
			units := draw(rng, 400)
			model := &store{values: map[string]string{}}
			for _, u := range units {
				for _, args := range u.Commands {
					for _, one := range each(args) {
						model.do([]replication.Command{{Database: u.Database, Args: one}})
					}
				}
			}
			s := &store{rng: rng, values: map[string]string{}}
			reached := int64(0)
			for attempt := 0; reached <= int64(len(units)); attempt++ {
				s.failOneIn, s.left = 20, 50+rng.IntN(400)
				if attempt > 40 {
					t.Fatalf("seed %d: stuck at %d", seed, reached)
				}
				a := replication.NewApplier(replication.ApplierOptions{
					Table: table, Conns: s.conns(3), Source: "x", Checkpoints: s.marks("x"),
					Refused: func(*replication.Unit, string) {},
					Settled: func(end int64) error { reached = end; return nil },
				})
				err := error(nil)
				for _, u := range units {
					if u.Begin >= reached && err == nil {
						err = a.Do(u)
					}
				}
				if err == nil {
					err = a.Wait()
				}
				offset, _ := a.Applied()
				reached = max(reached, offset)
				a.Close()
				if err != nil && !errors.Is(err, errGone) {
					t.Fatal(err)
				}
			}
			if got, want := shown(s.values), shown(model.values); !maps.Equal(got, want) {
				t.Fatalf("seed %d:\n%.200v, want\n%.200v", seed, got, want)
			}
		})
	}
}

// each splits a DEL of several keys into one command per key.
func each(args [][]byte) (out [][][]byte) {
	if string(args[0]) != "DEL" {
		return [][][]byte{args}
	}
	for _, key := range args[1:] {
		out = append(out, [][]byte{args[0], key})
	}
	return out
}

// A permanent rejection is reported and blocks nothing. If the first part of a large value is rejected, the others are
// skipped.
func TestRefused(t *testing.T) {
	var reported []string
	conn := refusing{}
	a := replication.NewApplier(replication.ApplierOptions{Table: redis.Table(), Conns: []replication.Conn{conn},
		Refused: func(u *replication.Unit, errText string) {
			reported = append(reported, fmt.Sprintf("%s %s", u.Commands[0][0], errText))
		}})
	defer a.Close()
	restore := [][]byte{[]byte("RESTORE"), []byte("large"), []byte("0"), []byte("x")}
	push := [][]byte{[]byte("RPUSH"), []byte("large"), []byte("x")}
	for _, u := range []*replication.Unit{
		{Sets: true, More: true, Commands: [][][]byte{restore}}, {Part: 1, More: true, Commands: [][][]byte{push}},
		{Part: 2, Commands: [][][]byte{push}},
		{Commands: [][][]byte{push}},
	} {
		if err := a.Do(u); err != nil {
			t.Fatal(err)
		}
	}
	if err := a.Wait(); err != nil || fmt.Sprint(reported) != "[RESTORE BUSYKEY RPUSH BUSYKEY]" {
		t.Errorf("%q, %v", reported, err)
	}
}

type refusing struct{}

func (refusing) Run(commands []replication.Command) (errs []string, err error) {
	for range commands {
		errs = append(errs, "BUSYKEY")
	}
	return errs, nil
}

func TestRewrite(t *testing.T) {
	for line, want := range map[string]string{
		"XTRIM s MAXLEN = 0 LIMIT 3":                  "XTRIM s MAXLEN = 0",
		"XADD s NOMKSTREAM MINID = 1 limit 3 1-1 f v": "XADD s NOMKSTREAM MINID = 1 1-1 f v",
		"XADD limit IDMP limit 1 1-1 limit 3":         "XADD limit IDMP limit 1 1-1 limit 3",
		"HPEXPIREAT h 253402300799000 FIELDS 1 f":     "HPEXPIREAT h 70368744177663 FIELDS 1 f",
		"HSETEX h PXAT 253402300799000 FIELDS 1 f v":  "HSETEX h PXAT 70368744177663 FIELDS 1 f v",
		"HSETEX h FIELDS 1 pxat 253402300799000":      "HSETEX h FIELDS 1 pxat 253402300799000",
		"BITROAROP AND d a b":                         "BITOP AND d a b",
		"BITCONVERT k":                                "APPEND k ",
		"BLESS SET k NO-EVICT":                        "EXISTS k",
		"RESTORE-ASKING k 0 payload":                  "RESTORE k 0 payload",
	} {
		if got := bytes.Join(replication.Rewrite(bytes.Fields([]byte(line))), []byte(" ")); string(got) != want {
			t.Errorf("%s becomes %s, want %s", line, got, want)
		}
	}
}
