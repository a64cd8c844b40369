package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// column is one figure that is measured of every contestant.
type column struct {
	table, name string  // consecutive columns with the same table are printed together
	digits      int     // after the decimal point
	smaller     bool    // a smaller figure is better
	absolute    bool    // the aim applies to the figure itself, not to its ratio to the best peer
	aim         float64 // 0 for none
}

// score is a contestant's figures, by column and repeat.
type score struct {
	contestant
	figures [][]float64
}

// ratio returns the median of the per-repeat ratios of two series.
func ratio(ours, theirs []float64) float64 {
	ratios := make([]float64, len(ours))
	for i := range ours {
		ratios[i] = ours[i] / theirs[i]
	}
	return median(ratios)
}

// best returns the series of column i from the peer with the best median, or nil if there is no peer.
func (c column) best(scores []score, i int) (best []float64) {
	for _, s := range scores {
		if s.peer && (best == nil || c.meets(median(s.figures[i]), median(best))) {
			best = s.figures[i]
		}
	}
	return best
}

func (c column) meets(figure, aim float64) bool {
	return figure == aim || (figure < aim) == c.smaller
}

// judged formats a figure with its aim beside it. A figure that meets the aim is bold.
func (c column) judged(figure float64, digits int, aim float64) string {
	text := fmt.Sprintf("%.*f", digits, figure)
	if aim == 0 {
		return text
	}
	if c.meets(figure, aim) {
		text = "**" + text + "**"
	}
	return fmt.Sprintf("%s (%s %.4g)", text, map[bool]string{false: "≥", true: "≤"}[c.smaller], aim)
}

// cells returns a contestant's median in column i, and its ratio to the best peer or "".
func (c column) cells(s score, best []float64, i int) (figure, relative string) {
	series := s.figures[i]
	switch {
	case s.peer:
		return c.judged(median(series), c.digits, 0), ""
	case c.absolute || best == nil:
		return c.judged(median(series), c.digits, c.aim), ""
	}
	aim := c.aim
	if s.aim > 0 {
		aim = s.aim
	}
	return c.judged(median(series), c.digits, 0), c.judged(ratio(series, best), 2, aim)
}

// printTables prints a line of medians for each contestant, and a line of ratios for each that is not a peer.
func printTables(w io.Writer, columns []column, scores []score) {
	for from, to := 0, 0; from < len(columns); from = to {
		head := []string{columns[from].table}
		for ; to < len(columns) && columns[to].table == head[0]; to++ {
			head = append(head, columns[to].name)
		}
		fmt.Fprintf(w, "\n%s|---|%s\n", tableLine(head), strings.Repeat("--:|", to-from))
		var ratioLines string
		for _, s := range scores {
			figures, ratios := []string{s.name}, []string{s.name + " : best peer"}
			for i := from; i < to; i++ {
				figure, relative := columns[i].cells(s, columns[i].best(scores, i), i)
				figures, ratios = append(figures, figure), append(ratios, relative)
			}
			fmt.Fprint(w, tableLine(figures))
			if slices.Max(ratios[1:]) != "" {
				ratioLines += tableLine(ratios)
			}
		}
		fmt.Fprint(w, ratioLines)
	}
}

func tableLine(cells []string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// withSection puts a section, which starts with its heading, into a page. It replaces the section with that heading,
// or else goes before the section on stalls, or else at the end.
func withSection(page, section string) string {
	heading, _, _ := strings.Cut(section, "\n")
	before, rest, found := strings.Cut(page, "\n"+heading+"\n")
	next := "\n## "
	if !found {
		before, rest, next = "", page, "\n## Stalls\n"
	}
	at := strings.Index(rest, next)
	if at < 0 {
		at = len(rest)
	}
	if !found {
		before = rest[:at]
	}
	return before + "\n" + section + rest[at:]
}
