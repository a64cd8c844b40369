package command

import (
	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/object"
)

// Noting calls run, and then a rule that notes its events. It is for keys that the command's row does not name.
func (c *Call) Noting(keys []object.Key, run func(), rule func(*Notes)) {
	if c.Settings.Events == 0 || c.Command.Silent {
		run()
		return
	}
	n := Notes{Call: c}
	for _, key := range keys {
		n.Keys = append(n.Keys, n.look(key))
	}
	run()
	rule(&n)
}

// Call runs a function as the step's next command, on some keys.
func (s *Step) Call(r *Request, keys []object.Key, run func(*Call)) {
	for _, key := range keys {
		s.Note(key)
	}
	s.Access.Next()
	c := &Call{Access: s.Access, Handler: r.Handler, Settings: r.Settings(), Command: &cluster.Command{}}
	run(c)
	s.events = append(s.events, c.Command.Events...)
}
