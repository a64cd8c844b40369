package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// show prints a result as JSON, or by calling text.
func (a *ClientFlags) show(out io.Writer, result any, text func(io.Writer) error) error {
	if a.Output == "json" {
		e := json.NewEncoder(out)
		e.SetEscapeHTML(false)
		return e.Encode(result)
	}
	return text(out)
}

// table is a text table with a header row.
type table struct {
	names []string
	rows  [][]string
}

func newTable(names ...string) *table { return &table{names: names} }

func (t *table) row(cells ...any) {
	row := make([]string, len(cells))
	for i, c := range cells {
		row[i] = plain(fmt.Sprint(c))
		if row[i] == "" {
			row[i] = "-"
		}
	}
	t.rows = append(t.rows, row)
}

// write prints the table. The last cell of a row may overflow its column, as a node's error message does.
func (t *table) write(out io.Writer) error {
	rows := append([][]string{t.names}, t.rows...)
	widths := make([]int, len(t.names))
	for _, row := range rows {
		for i, cell := range row[:len(row)-1] {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	var b strings.Builder
	for _, row := range rows {
		last := len(row) - 1
		for i, cell := range row[:last] {
			fmt.Fprintf(&b, "%-*s  ", widths[i], cell)
		}
		b.WriteString(row[last] + "\n")
	}
	_, err := io.WriteString(out, b.String())
	return err
}

// plain replaces unprintable characters, so that text from a node cannot control the terminal.
func plain(s string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, s)
}

// binaryText is a key or a pattern. JSON cannot hold invalid UTF-8, so such a value is encoded as keyText quotes it.
type binaryText string

// MarshalText implements encoding.TextMarshaler.
func (b binaryText) MarshalText() ([]byte, error) {
	if utf8.ValidString(string(b)) {
		return []byte(b), nil
	}
	return []byte(keyText(string(b))), nil
}

// short abbreviates a node id.
func short(id string) string { return id[:min(8, len(id))] }

// size formats a number of bytes.
func size(n int64) string {
	const units = "KMGTP"
	if n < 1024 {
		return strconv.FormatInt(n, 10) + "B"
	}
	value, unit := float64(n)/1024, 0
	for value >= 1024 && unit < len(units)-1 {
		value, unit = value/1024, unit+1
	}
	return strconv.FormatFloat(value, 'f', 1, 64) + units[unit:unit+1] + "B"
}

// span formats a number of seconds.
func span(seconds int64) string {
	d := time.Duration(seconds) * time.Second
	if days := d / (24 * time.Hour); days > 0 {
		return fmt.Sprintf("%dd%dh", days, (d-days*24*time.Hour)/time.Hour)
	}
	return d.String()
}

// ago formats the age of a Unix time in milliseconds; 0 is "never".
func ago(milliseconds int64, now time.Time) string {
	if milliseconds == 0 {
		return "never"
	}
	return max(0, now.Sub(time.UnixMilli(milliseconds))).Round(time.Second).String() + " ago"
}

func percent(part float64) string { return strconv.FormatFloat(100*part, 'f', 1, 64) + "%" }

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// plural is a count with its noun.
func plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}
