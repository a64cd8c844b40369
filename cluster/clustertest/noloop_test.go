package clustertest

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/feed"
)

// reports collects the authors of the changes that one node hears of, by key.
type reports struct {
	mu sync.Mutex
	by map[string][]uint64
}

func (r *reports) changed(changes []feed.Change) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range changes {
		r.by[c.Name] = append(r.by[c.Name], c.By)
	}
}

// take returns what is reported until hints have been delivered.
func (r *reports) take() map[string][]uint64 {
	time.Sleep(3 * time.Second) // fake time
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.by
	r.by = map[string][]uint64{}
	return all
}

// NOLOOP needs each write to be reported once, with its author, whichever node has run it.
func TestWritesAreReportedOnceWithTheirAuthor(t *testing.T) {
	for name, adjust := range map[string]func(*Config){
		"ordered":    func(*Config) {},
		"serial":     func(c *Config) { c.SerialKeys = []string{"*"} },
		"leaderless": func(c *Config) { c.Settings.Unordered = true },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config, heard := DefaultConfig(), &reports{by: map[string][]uint64{}}
				config.Nodes = 5
				config.Caches = func(*Node) cluster.Caches { // only the client's node follows
					return cluster.Caches{Changed: heard.changed, Lost: func() {}}
				}
				adjust(&config)
				c := newClients(t, config)
				defer c.Close()
				wantAuthors(t, c.session(0), heard)
			})
		})
	}
}

func wantAuthors(t *testing.T, s *client, heard *reports) {
	defer s.handler.Closed(s.Session)
	s.do(t, "CLIENT", "TRACKING", "ON", "BCAST", "NOLOOP")
	const keys = 10
	for _, line := range []string{
		"SET a# 1", "INCR a#", "MSET a# 1 b# 2", "EVAL return(redis.call('incr',KEYS[1])) 1 a#", "DEL a# b#",
		"RPUSH a# x y", "BLPOP a# 0", "LMOVE a# b# LEFT LEFT",
	} {
		for i := range keys {
			s.do(t, strings.Fields(strings.ReplaceAll(line, "#", fmt.Sprint(i)))...)
		}
		all := heard.take()
		if want := keys * strings.Count(line, "#"); len(all) != want {
			t.Errorf("%s: %d keys are reported, want %d", line, len(all), want)
		}
		for key, by := range all {
			if len(by) != 1 || by[0] == 0 || by[0] != s.handler.Author(s.Session) {
				t.Errorf("%s: %s is reported with the authors %x", line, key, by)
			}
		}
	}
}
