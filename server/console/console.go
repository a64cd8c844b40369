package console

import (
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"time"
)

// Backend is the cluster behind a console. Its methods may be called from any goroutine.
type Backend interface {
	// Login authenticates a client that comes from an address, by the rules for clients of Redis.
	Login(from net.Addr, user, password string) (User, error)
	// Holds reports whether a user that has logged in may go on: the user and the password are still there.
	Holds(u User) bool
	// Run has a node run commands of a user. An empty node is the nearest. Commands and replies are in RESP 2.
	Run(u User, from net.Addr, node string, commands []byte, timeout time.Duration) ([]byte, error)
	// May reports whether a user may run a command.
	May(u User, args [][]byte) bool
}

// ErrPassword says that a login needs a password.
var ErrPassword = errors.New("a password is needed")

// Options are the parts of a Console.
type Options struct {
	Backend Backend
	// Cookie is the name of the cookie. Servers of one host share cookies, so each needs a name of its own.
	Cookie string
	// Sealed reports whether a request came over TLS; nil: r.TLS tells.
	Sealed func(r *http.Request) bool
	// Refuse is why nobody may log in by a request; empty when somebody may. nil: always.
	Refuse func(r *http.Request) string
	// Extra has further routes below /console/, for users that have logged in.
	Extra map[string]http.HandlerFunc
	// Mode tells the pages what they are for: "" a cluster, "demo" the demo.
	Mode string
	Now  func() time.Time
}

// Console serves the pages below /console/ and what they ask.
type Console struct {
	Options
	sessions *sessions
	origins  *http.CrossOriginProtection
	mux      *http.ServeMux

	requests, asks chan struct{} // hold one for each that is under way
	large          chan struct{} // holds one while a request with a large body is served
}

//go:embed web
var embedded embed.FS

// New returns a Console.
func New(o Options) *Console {
	if o.Sealed == nil {
		o.Sealed = func(r *http.Request) bool { return r.TLS != nil }
	}
	if o.Refuse == nil {
		o.Refuse = func(*http.Request) string { return "" }
	}
	c := &Console{Options: o, sessions: newSessions(o.Now), origins: http.NewCrossOriginProtection(), mux: http.NewServeMux(),
		requests: make(chan struct{}, requestsAtOnce), asks: make(chan struct{}, asksAtOnce),
		large: make(chan struct{}, 1)}
	files, err := fs.Sub(embedded, "web")
	if err != nil {
		panic("console: " + err.Error()) // the folder is embedded above
	}
	c.mux.Handle("GET /console/", http.StripPrefix("/console", c.files(files)))
	c.mux.HandleFunc("GET /console/session", c.tell)
	c.mux.HandleFunc("POST /console/session", c.own(c.login))
	c.mux.HandleFunc("DELETE /console/session", c.own(c.logout))
	c.mux.HandleFunc("POST /console/run", c.own(c.known(c.run)))
	c.mux.HandleFunc("POST /console/may", c.own(c.known(c.may)))
	for route, serve := range o.Extra {
		c.mux.HandleFunc("POST /console/"+route, c.own(c.known(func(w http.ResponseWriter, r *http.Request, _ User) { serve(w, r) })))
	}
	return c
}

// ServeHTTP is http.Handler's.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	for name, value := range fixed {
		w.Header().Set(name, value)
	}
	w.Header().Set("Cache-Control", "no-store")
	c.mux.ServeHTTP(w, r)
}

// files serves what the browser loads. It is asked for anew each time, so pages are always those of the node's version.
func (c *Console) files(files fs.FS) http.Handler {
	serve := http.FileServerFS(files)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-cache")
		serve.ServeHTTP(w, r)
	})
}

// own lets only requests of the console's own pages pass.
func (c *Console) own(serve http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if why := c.foreign(r); why != "" {
			fail(w, http.StatusForbidden, why)
			return
		}
		serve(w, r)
	}
}

// known lets only users pass that have logged in.
func (c *Console) known(serve func(http.ResponseWriter, *http.Request, User)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		u, ok := c.user(r)
		if !ok {
			fail(w, http.StatusUnauthorized, "log in first")
			return
		}
		release, ok := c.admitBody(w, r)
		if !ok {
			return
		}
		defer release()
		serve(w, r, u)
	}
}

// user is the sender of a request.
func (c *Console) user(r *http.Request) (User, bool) {
	cookie, err := r.Cookie(c.Cookie)
	if err != nil {
		return User{}, false
	}
	u, ok := c.sessions.find(cookie.Value)
	if !ok || c.Refuse(r) != "" || barred(u, r) != "" {
		return User{}, false
	}
	if !c.Backend.Holds(u) {
		c.sessions.end(cookie.Value)
		return User{}, false
	}
	return u, true
}

// whoami is what a page needs to know of its session.
type whoami struct {
	User string `json:"user"`
	Open bool   `json:"open"`
	Mode string `json:"mode"`
}

// tell answers with the user that has logged in, empty for none.
func (c *Console) tell(w http.ResponseWriter, r *http.Request) {
	u, _ := c.user(r)
	answer(w, http.StatusOK, whoami{u.Name, u.Open, c.Mode})
}

func (c *Console) login(w http.ResponseWriter, r *http.Request) {
	var wanted struct{ User, Password string }
	r.Body = http.MaxBytesReader(w, r.Body, longestLogin)
	if !decode(w, r, &wanted) {
		return
	}
	if why := c.Refuse(r); why != "" {
		fail(w, http.StatusForbidden, why)
		return
	}
	u, err := c.Backend.Login(addressOf(r), wanted.User, wanted.Password)
	if err != nil {
		fail(w, http.StatusUnauthorized, err.Error())
		return
	}
	if why := barred(u, r); why != "" {
		fail(w, http.StatusForbidden, why)
		return
	}
	http.SetCookie(w, c.cookie(r, c.sessions.begin(u), int(sessionLife/time.Second)))
	answer(w, http.StatusOK, whoami{u.Name, u.Open, c.Mode})
}

func (c *Console) logout(w http.ResponseWriter, r *http.Request) {
	if cookie, err := r.Cookie(c.Cookie); err == nil {
		c.sessions.end(cookie.Value)
	}
	http.SetCookie(w, c.cookie(r, "", -1))
	w.WriteHeader(http.StatusNoContent)
}

func (c *Console) cookie(r *http.Request, token string, age int) *http.Cookie {
	return &http.Cookie{
		Name: c.Cookie, Value: token, Path: "/console/", MaxAge: age, HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: c.Sealed(r),
	}
}

func answer(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // a browser that is gone needs no answer
}

func fail(w http.ResponseWriter, status int, why string) {
	answer(w, status, map[string]string{"error": why})
}

// CookieFor is the name of the cookie of a server at a port.
func CookieFor(port int) string { return fmt.Sprint("kindred-console-", port) }
