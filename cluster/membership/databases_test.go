package membership

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestDatabasesTravelWithRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires()
		nodes := startMany(t, w, 3)
		holds := func(nodes []*node, version uint64) func() bool {
			return func() bool {
				for _, n := range nodes {
					if n.Databases().Version != version {
						return false
					}
				}
				return true
			}
		}
		nodes[1].TakeDatabases(Databases{Version: 5, Stored: []byte{1, 0}})
		nodes[2].TakeDatabases(Databases{Version: 4, Stored: []byte{2, 1, 0}})
		begun := time.Now()
		await(t, "the newest everywhere", holds(nodes, 5))
		if took := time.Since(begun); took > 2*time.Second {
			t.Errorf("it took %s", took)
		}

		// A later joiner receives the mapping with its first record, even if the node that made it is gone.
		stop(nodes[1])
		loggedAt := false
		late := start(t, w, 4, func(o *Options) { o.Self.Store = 4 })
		await(t, "a record of another", func() bool {
			if len(late.Records()) > 1 && !loggedAt {
				loggedAt = true
				if d := late.Databases(); d.Version != 5 || !bytes.Equal(d.Stored, []byte{1, 0}) {
					t.Errorf("it knows others, and of databases %v", d)
				}
			}
			return loggedAt
		})

		// The mapping is persisted, and a swap back to the identity is an update too.
		nodes[0].TakeDatabases(Databases{Version: 6})
		await(t, "the newest at the last", holds([]*node{late}, 6))
		stop(late)
		again := start(t, newWires(), 4, func(o *Options) { o.Storage = late.disk })
		if d := again.Databases(); d.Version != 6 || len(d.Stored) > 0 {
			t.Errorf("after a restart %v", d)
		}
		stop(nodes[0], nodes[2], again)
	})
}

func TestDatabasesAreValidated(t *testing.T) {
	for _, d := range []Databases{
		{Stored: []byte{1, 0}}, {Version: 1, Stored: []byte{0, 0}}, {Version: 1, Stored: []byte{0, 2}},
		{Version: 1, Stored: make([]byte, 257)},
	} {
		if err := d.Validate(); !errors.Is(err, ErrRecords) {
			t.Errorf("%v: the error is %v", d, err)
		}
	}
	if _, err := decode([]byte(`{"format":1,"records":[],"databases":{"version":1,"stored":"AAA="}}`)); !errors.Is(err,
		ErrRecords) {
		t.Errorf("the error is %v", err)
	}
}
