package eval

import (
	"bytes"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/script"
)

// Each node of a Redis Cluster has libraries of its own, so clients send FUNCTION LOAD, DELETE and RESTORE to all of
// them. Here the first node does it for all. To the others it is a repetition, which has its effect already and is no
// error.

// repeats are the changes of libraries that other nodes have made, and that clients of this node's cluster-port may
// repeat. Its key is the name of the setting.
type repeats struct {
	mu    sync.Mutex
	codes map[string][]byte // of all libraries
	made  map[string]time.Time
}

// longestRepeat is how long a client may take from the first node to the last.
const longestRepeat = time.Minute

// follow notes from now on what other nodes change.
func (p *repeats) follow(shared *metadata.Register, now func() time.Time) {
	p.codes, p.made = map[string][]byte{}, nil
	shared.Subscribe(functionPrefix, func(changes []metadata.Change) {
		p.mu.Lock()
		defer p.mu.Unlock()
		at := now()
		for name, made := range p.made {
			if at.Sub(made) > longestRepeat {
				delete(p.made, name)
			}
		}
		for _, c := range changes {
			known, ok := p.codes[c.Name]
			if ok != c.Deleted && bytes.Equal(known, c.Value) {
				continue
			}
			if p.made != nil {
				p.made[c.Name] = at
			}
			if c.Deleted {
				delete(p.codes, c.Name)
			} else {
				p.codes[c.Name] = c.Value
			}
		}
	})
	p.mu.Lock()
	p.made = map[string]time.Time{}
	p.mu.Unlock()
}

// took reports whether another node has made a change that a client of cluster-port asks for, and it is the first to
// ask here. The library has the code then, or is gone when that is empty.
func (p *repeats) took(r *command.Request, library, code string) bool {
	if !r.OnClusterPort() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	name := functionPrefix + library
	made, ok := p.made[name]
	if !ok || r.Handler.Now().Sub(made) > longestRepeat || string(p.codes[name]) != code {
		return false
	}
	delete(p.made, name)
	return true
}

// tookAll reports whether another node has loaded all of these libraries.
func (p *repeats) tookAll(r *command.Request, libraries []*script.Library) bool {
	all := len(libraries) > 0
	for _, l := range libraries {
		all = p.took(r, l.Name, l.Code) && all
	}
	return all
}

// own forgets the changes that this node has made itself; those of all libraries when none is named.
func (p *repeats) own(libraries ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(libraries) == 0 {
		clear(p.made)
	}
	for _, l := range libraries {
		delete(p.made, functionPrefix+l)
	}
}
