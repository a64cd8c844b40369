package eval

import (
	"bytes"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/script"
)

// Each node of a Redis Cluster has its own libraries, so cluster clients send FUNCTION LOAD, DELETE and RESTORE to all
// nodes. In Kindred the first node applies the change cluster-wide. The other nodes recognize the command as a repeat
// that has already taken effect, and reply with success.

// repeats records the library changes made by other nodes, which clients on this node's cluster-port may repeat. Its
// maps are keyed by register entry name.
type repeats struct {
	mu    sync.Mutex
	codes map[string][]byte // source of every library
	made  map[string]time.Time
}

// repeatWindow is how long a client may take from the first node to the last.
const repeatWindow = time.Minute

// follow starts recording changes to the shared libraries.
func (p *repeats) follow(shared *metadata.Register, now func() time.Time) {
	p.codes, p.made = map[string][]byte{}, nil
	shared.Subscribe(FunctionPrefix, func(changes []metadata.Change) {
		p.mu.Lock()
		defer p.mu.Unlock()
		at := now()
		for name, made := range p.made {
			if at.Sub(made) > repeatWindow {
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

// consume reports whether a request on cluster-port is the first repeat on this node of a change that another node
// made: one that set the library's source to code, or deleted the library if code is empty.
func (p *repeats) consume(r *command.Request, library, code string) bool {
	if !r.OnClusterPort() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	name := FunctionPrefix + library
	made, ok := p.made[name]
	if !ok || r.Handler.Now().Sub(made) > repeatWindow || string(p.codes[name]) != code {
		return false
	}
	delete(p.made, name)
	return true
}

// consumeAll calls consume for each library, and reports whether another node loaded all of them.
func (p *repeats) consumeAll(r *command.Request, libraries []*script.Library) bool {
	all := len(libraries) > 0
	for _, l := range libraries {
		repeated := p.consume(r, l.Name, l.Code)
		all = all && repeated
	}
	return all
}

// discardOwn drops the records of changes that this node made itself, or all records if no library is named.
func (p *repeats) discardOwn(libraries ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(libraries) == 0 {
		clear(p.made)
	}
	for _, l := range libraries {
		delete(p.made, FunctionPrefix+l)
	}
}
