package connection

import (
	"fmt"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// trackingSpecs returns the specs of the CLIENT subcommands for client-side caching.
func trackingSpecs() []command.Spec {
	return []command.Spec{
		{Name: "caching", Arity: 3, Since: "6.0.0", Usage: "(YES|NO)",
			Summary: "Sets whether the keys that the next command reads are tracked.", Local: clientCaching},
		{Name: "getredir", Arity: 2, Since: "6.0.0",
			Summary: "Returns the id of the client that invalidations are redirected to.", Local: clientGetRedir},
		{Name: "tracking", Arity: -3, Since: "6.0.0",
			Usage:      "(ON|OFF) [REDIRECT <client-id>] [(PREFIX <prefix>) ...] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]",
			Complexity: "O(1). Some options may introduce additional complexity.",
			Summary:    "Turns invalidations for client-side caching on or off.", MayWait: clientTracking,
			Quick: clientTrackingNow},
		{Name: "trackinginfo", Arity: 2, Since: "6.2.0",
			Summary: "Returns the connection's tracking settings.", Local: clientTrackingInfo},
	}
}

// tracked returns a client's tracking state, or nil if it has never enabled tracking.
func tracked(s *frontend.Session) *trackingClient {
	c, _ := s.Tracker.(*trackingClient)
	return c
}

// CLIENT TRACKING ON|OFF [REDIRECT id] [PREFIX prefix ...] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]
func clientTrackingNow(r *command.Request) bool {
	mode, prefixes, ok := trackingOptions(r)
	if !ok {
		return true
	}
	if mode.Redirect != 0 && r.Handler.Clients.Client(mode.Redirect) == nil {
		return false // the redirect target must be looked up on other nodes
	}
	return setTracking(r, mode, prefixes)
}

const errNoRedirect = "ERR The client ID you want redirect to does not exist"

// setTracking turns tracking on or off. It returns false without replying if peers do not stream their changes yet.
func setTracking(r *command.Request, mode trackingMode, prefixes []string) bool {
	on, ok := onOff(r, 2)
	switch {
	case !ok:
		return true
	case !on:
		Of(r.Handler).endTracking(r.Session)
		r.OK()
		return true
	}
	c := tracked(r.Session)
	if c == nil {
		c = &trackingClient{ID: r.Session.ID, To: r.Session}
		r.Session.Tracker = c
	}
	if errText := Of(r.Handler).Caches.checkMode(c, mode, prefixes); errText != "" {
		r.Fail("ERR " + errText)
		return true
	}
	Of(r.Handler).beginTracking(r.Session, c, mode, prefixes)
	if !r.Handler.Cluster.Changes().Ready(nil) {
		r.Pending = true // tracking is on; only the wait remains
		return false
	}
	r.OK()
	return true
}

// clientTracking is the slow path of CLIENT TRACKING: it waits until this node receives its peers' changes.
func clientTracking(r *command.Request) {
	if !r.Pending {
		done := setRedirectedTracking(r)
		if done {
			return
		}
	}
	ready := make(chan struct{})
	if !r.Handler.Cluster.Changes().Ready(func() { close(ready) }) {
		<-ready
	}
	r.OK()
}

// setRedirectedTracking is like clientTrackingNow, but may block to find the redirect target on another node.
func setRedirectedTracking(r *command.Request) bool {
	mode, prefixes, ok := trackingOptions(r)
	if !ok {
		return true
	}
	if mode.Redirect != 0 && r.Handler.Clients.Client(mode.Redirect) == nil {
		mode.RedirectNode = findClient(r, mode.Redirect)
		if mode.RedirectNode == "" {
			r.Fail(errNoRedirect)
			return true
		}
	}
	return setTracking(r, mode, prefixes)
}

// trackingOptions parses the options of CLIENT TRACKING. It replies with an error if they are invalid.
func trackingOptions(r *command.Request) (m trackingMode, prefixes []string, ok bool) {
	for i := 3; i < len(r.Args); i++ {
		more := i+1 < len(r.Args)
		switch {
		case r.Is(i, "redirect") && more:
			i++
			if m.Redirect != 0 {
				r.Fail("ERR A client can only redirect to a single other client")
				return m, nil, false
			}
			id, ok := r.Int(i)
			if !ok {
				return m, nil, false
			}
			if id <= 0 {
				r.Fail(errNoRedirect)
				return m, nil, false
			}
			m.Redirect = uint64(id)
		case r.Is(i, "prefix") && more:
			i++
			prefixes = append(prefixes, string(r.Args[i]))
		case r.Is(i, "bcast"):
			m.Broadcast = true
		case r.Is(i, "optin"):
			m.OptIn = true
		case r.Is(i, "optout"):
			m.OptOut = true
		case r.Is(i, "noloop"):
			m.NoLoop = true
		default:
			r.Fail(command.ErrSyntax)
			return m, nil, false
		}
	}
	return m, prefixes, true
}

// checkMode returns the reason why a client cannot switch to a tracking mode, or "" if it can.
func (t *caches) checkMode(c *trackingClient, m trackingMode, prefixes []string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	const before = " before disabling tracking for this client, and then re-enabling it with a different mode."
	switch {
	case !m.Broadcast && len(prefixes) > 0:
		return "PREFIX option requires BCAST mode to be enabled"
	case t.table.Has(c) && c.Broadcast != m.Broadcast:
		return "You can't switch BCAST mode on/off" + before
	case m.Broadcast && (m.OptIn || m.OptOut):
		return "OPTIN and OPTOUT are not compatible with BCAST"
	case m.OptIn && m.OptOut:
		return "You can't specify both OPTIN mode and OPTOUT mode"
	case (m.OptIn && c.OptOut) || (m.OptOut && c.OptIn):
		return "You can't switch OPTIN/OPTOUT mode" + before
	}
	if one, other, had, found := c.Collision(prefixes); found {
		with := "another provided"
		if had {
			with = "an existing"
		}
		return fmt.Sprintf("Prefix '%s' overlaps with %s prefix '%s'. Prefixes for a single client must not overlap.",
			command.Quoted([]byte(one)), with, command.Quoted([]byte(other)))
	}
	return ""
}

// CLIENT CACHING YES | NO
func clientCaching(r *command.Request) {
	t, c := &Of(r.Handler).Caches, tracked(r.Session)
	t.mu.Lock()
	defer t.mu.Unlock()
	yes := r.Is(2, "yes")
	switch {
	case c == nil || !t.table.Has(c):
		r.Fail("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode " +
			"enabled")
	case !yes && !r.Is(2, "no"):
		r.Fail(command.ErrSyntax)
	case yes && !c.OptIn:
		r.Fail("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
	case !yes && !c.OptOut:
		r.Fail("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
	default:
		c.Announced = true
		r.OK()
	}
}

// CLIENT GETREDIR → the redirect target's id, 0 without redirection, or -1 if tracking is off
func clientGetRedir(r *command.Request) { r.Reply.Int(r.Session.Tracking.Redirected()) }

// CLIENT TRACKINGINFO
func clientTrackingInfo(r *command.Request) {
	t, c := &Of(r.Handler).Caches, tracked(r.Session)
	t.mu.Lock()
	defer t.mu.Unlock()
	flags := []string{"off"}
	if c == nil {
		c = &trackingClient{}
	}
	if t.table.Has(c) {
		flags = []string{"on"}
	}
	for _, f := range []struct {
		name string
		set  bool
	}{
		{"bcast", c.Broadcast}, {"optin", c.OptIn}, {"caching-yes", c.OptIn && c.Announced}, {"optout", c.OptOut},
		{"caching-no", c.OptOut && c.Announced},
		{"noloop", c.NoLoop}, {"broken_redirect", c.Broken},
	} {
		if f.set {
			flags = append(flags, f.name)
		}
	}
	w := r.Reply
	w.Map(3)
	w.BulkString("flags")
	w.Set(len(flags))
	for _, f := range flags {
		w.BulkString(f)
	}
	w.BulkString("redirect")
	w.Int(r.Session.Tracking.Redirected())
	w.BulkString("prefixes")
	w.Array(len(c.Prefixes))
	for _, p := range c.Prefixes {
		w.BulkString(p)
	}
}
