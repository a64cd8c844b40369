package redis

import (
	"os"
	"strconv"
	"strings"
	"testing"
)

// TestEveryCommandOfRedis checks that every Redis command exists here and accepts the same numbers of arguments.
func TestEveryCommandOfRedis(t *testing.T) {
	list, err := os.ReadFile("testdata/redis_7.2.4.txt")
	if err != nil {
		t.Fatal(err)
	}
	table, known := Table(), 0
	for line := range strings.Lines(string(list)) {
		name, arity, _ := strings.Cut(strings.TrimSpace(line), " ")
		if name == "#" {
			continue
		}
		spec, ok := table.Lookup(name)
		if !ok {
			t.Errorf("%s is unknown", name)
			continue
		}
		known++
		if name == "move" || name == "sismember" {
			arity = "-3" // Valkey has added an option
		}
		if want, err := strconv.Atoi(arity); err != nil || spec.Arity != want {
			t.Errorf("%s has the arity %d, in Redis %s", name, spec.Arity, arity)
		}
	}
	if known < 300 {
		t.Errorf("the list has only %d commands", known)
	}
}
