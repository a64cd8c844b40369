package server

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/quick"

	"github.com/kindredkv/kindred/server/config"
)

// The budgets never exceed the limit, and clients get most of it.
func TestDivide(t *testing.T) {
	holds := func(limit uint16) bool {
		d := divide(int(limit) + 1)
		used := d.store + d.clients + 4*d.web
		return d.clients == 0 ||
			used <= int(limit)+1 && d.store >= minStoreFiles && (limit < 512 || d.clients > int(limit)/2)
	}
	if err := quick.Check(holds, nil); err != nil {
		t.Error(err)
	}
	for limit, clients := range map[int]int{0: 1<<30 - 1512, 128: 0, 256: 128, 1024: 640, 1 << 20: 1<<20 - 1512} {
		if got := divide(limit).clients; got != clients {
			t.Errorf("of %d files clients have %d, want %d", limit, got, clients)
		}
	}
}

func TestFitClients(t *testing.T) {
	for _, c := range []struct {
		limit, asked, got int
		says              string
	}{
		{0, 10_000, 10_000, ""},
		{1024, 500, 500, ""},
		{1024, 10_000, 640, "maxclients has been reduced"},
		{65_536, 10_000, 10_000, ""},
	} {
		var log bytes.Buffer
		o := config.Config{MaxClients: c.asked}
		err := fitClients(&o, c.limit, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil || o.MaxClients != c.got || !strings.Contains(log.String(), c.says) ||
			c.says == "" && log.Len() > 0 {
			t.Errorf("of %d with a limit of %d are left %d, %v: %s", c.asked, c.limit, o.MaxClients, err, &log)
		}
	}
	if err := fitClients(&config.Config{MaxClients: 1}, 100, slog.New(slog.DiscardHandler)); err == nil {
		t.Error("a node starts with 100 files")
	}
}
