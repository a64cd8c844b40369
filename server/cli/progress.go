package cli

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

// progress shows an import's progress on standard error: one updating line on a terminal, or else periodic lines.
type progress struct {
	out      io.Writer
	terminal bool
	name     string
	bytes    int64
	read     interface{ Offset() int64 }
	result   *importResult
	began    time.Time
	next     time.Time
	shown    bool
}

const (
	terminalEvery = 200 * time.Millisecond
	logEvery      = 10 * time.Second
)

func watchProgress(name string, bytes int64, read interface{ Offset() int64 }, result *importResult) *progress {
	about, err := os.Stderr.Stat()
	p := &progress{
		out: os.Stderr, terminal: err == nil && about.Mode()&os.ModeCharDevice != 0, name: filepath.Base(name),
		bytes: bytes, read: read, result: result, began: time.Now(),
	}
	p.next = p.began.Add(p.every())
	return p
}

func (p *progress) every() time.Duration {
	if p.terminal {
		return terminalEvery
	}
	return logEvery
}

// update prints the progress if it is due.
func (p *progress) update() {
	if n := p.result.Keys + p.result.Commands; n%256 != 0 {
		return
	}
	now := time.Now()
	if now.Before(p.next) {
		return
	}
	p.next, p.shown = now.Add(p.every()), true
	begin, end := "", "\n"
	if p.terminal {
		begin, end = "\r\x1b[K", ""
	}
	fmt.Fprint(p.out, begin+p.line(now)+end)
}

func (p *progress) line(now time.Time) string {
	done, took := p.read.Offset(), now.Sub(p.began)
	part := float64(done) / float64(max(1, p.bytes))
	rate := float64(p.result.Keys+p.result.Commands) / took.Seconds()
	left := time.Duration(float64(took) * (1 - part) / max(part, 1e-9)).Round(time.Second)
	return fmt.Sprintf("%s: %s of %s, %d keys and %d commands, %.0f per second, %s left",
		p.name, size(done), size(p.bytes), p.result.Keys, p.result.Commands, rate, left)
}

func (p *progress) end() {
	if p.terminal && p.shown {
		fmt.Fprint(p.out, "\r\x1b[K")
	}
}
