package region_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// tableRows returns the first two columns of the manual's table of concurrent writes.
func tableRows(t *testing.T) (rows []string) {
	page, err := os.ReadFile("../../docs/conflicts.md")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(page)) {
		if cells := strings.Split(line, " | "); len(cells) == 4 && cells[0] != "| one side" {
			rows = append(rows, cells[0][2:]+" | "+cells[1])
		}
	}
	return rows
}

func TestConcurrentWritesAcrossACut(t *testing.T) {
	file, err := os.ReadFile("testdata/conflicts.txt")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	var cases [][]string
	for i, block := range strings.Split(strings.TrimSpace(string(file)), "\n\n")[1:] {
		name, body, _ := strings.Cut(block, "\n")
		body = strings.NewReplacer("GROUPED", "XADD K 1 f v; XADD K 2 f v; XGROUP CREATE K g 0",
			"DELIVERED", "XADD K 1 f v; XADD K 2 f v; XGROUP CREATE K g 0; XREADGROUP GROUP g old COUNT 1 STREAMS K >",
			"\n", " ").Replace(body)
		body = regexp.MustCompile(`\b[KLM]\b`).ReplaceAllString(body, fmt.Sprint("${0}", i))
		names, cases = append(names, name), append(cases, strings.Split(body, " | "))
	}
	if rows := tableRows(t); !slices.Equal(names, rows) {
		t.Fatalf("the cases are not the rows of the table:\n%q\n%q", names, rows)
	}
	simulate(t, func(w *world) {
		a, b := w.linked(3), w.linked(1)
		run := func(s *site, column int) {
			for i, c := range cases {
				if reply := s.do(c[column]); reply[0] == '-' {
					w.t.Errorf("%s: %s", names[i], reply)
				}
			}
			time.Sleep(time.Second) // fake time
		}
		run(a, 0)
		b.receive(a)
		w.cut(a, b)
		run(a, 1)
		run(b, 2)
		time.Sleep(10 * time.Second) // fake time
		w.net.HealAll()
		w.settle()
		for i, c := range cases {
			if got, other := a.do(c[3]), b.do(c[3]); !matches(got, c[4]) || !matches(other, c[4]) {
				w.t.Errorf("%s: got %s and %s, want %s", names[i], got, other, c[4])
			}
		}
	})
}

func TestStreamIDsDiffer(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(1)
		if id := a.do("XADD s * f v"); id == b.do("XADD s * f v") {
			w.t.Errorf("both regions have generated %s", id)
		}
	})
}
