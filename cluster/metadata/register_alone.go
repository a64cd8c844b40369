package metadata

import (
	"errors"
	"log/slog"
)

// Alone is a register that nobody shares, kept in memory. It is for a node that has not met its cluster, and for tests.
func Alone() *Register {
	r, err := Open(Options{
		Storage: nowhere{}, Peers: nobody{}, Stamp: func() uint64 { return 0 }, Go: func(f func()) { go f() }, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		panic("register: " + err.Error()) // there is nothing that could be read
	}
	return r
}

type nowhere struct{}

func (nowhere) Load(func(string, []byte) error) error  { return nil }
func (nowhere) Save(map[string][]byte, []string) error { return nil }

type nobody struct{}

func (nobody) Connected() ([]string, bool)        { return nil, true }
func (nobody) Ask(string, []byte) ([]byte, error) { return nil, errors.ErrUnsupported }
func (nobody) Leads() bool                        { return false }
