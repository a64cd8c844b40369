package metadata

import (
	"errors"
	"log/slog"
)

// Standalone returns an in-memory register without peers, for tests and for a node that has not joined its cluster yet.
func Standalone() *Register {
	r, err := Open(Options{
		Storage: noStorage{}, Peers: noPeers{}, Stamp: func() uint64 { return 0 }, Go: func(f func()) { go f() },
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		panic("register: " + err.Error()) // unreachable: the storage is empty
	}
	return r
}

type noStorage struct{}

func (noStorage) Load(func(string, []byte) error) error  { return nil }
func (noStorage) Save(map[string][]byte, []string) error { return nil }

type noPeers struct{}

func (noPeers) Connected() ([]string, bool)                  { return nil, true }
func (noPeers) Ask(string, []byte) ([]byte, error)           { return nil, errors.ErrUnsupported }
func (noPeers) AskResponsive(string, []byte) ([]byte, error) { return nil, errors.ErrUnsupported }
func (noPeers) Leads() bool                                  { return false }
