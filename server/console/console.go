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
	// Login authenticates a client at an address, by the same rules as a Redis client.
	Login(from net.Addr, user, password string) (User, error)
	// Valid reports whether a logged-in user still exists and has the same password.
	Valid(u User) bool
	// Run runs commands as a user on a node, by default the local one. Commands and replies are in RESP2.
	Run(u User, from net.Addr, node string, commands []byte, timeout time.Duration) ([]byte, error)
	// May reports whether a user may run a command.
	May(u User, args [][]byte) bool
}

// ErrPassword means that a login needs a password.
var ErrPassword = errors.New("a password is needed")

// Options configure a Console.
type Options struct {
	Backend Backend
	// Cookie is the name of the session cookie. Servers on one host share cookies, so each needs its own name.
	Cookie string
	// IsTLS reports whether a request came over TLS. If nil, r.TLS decides.
	IsTLS func(r *http.Request) bool
	// Refuse returns why a request may not log in, or "" if it may. If nil, all may.
	Refuse func(r *http.Request) string
	// Extra holds additional routes under /console/, for logged-in users.
	Extra map[string]http.HandlerFunc
	// Mode is "" for a cluster and "demo" for the demo.
	Mode string
	Now  func() time.Time
}

// Console serves the pages and their API under /console/.
type Console struct {
	Options
	sessions *sessions
	origins  *http.CrossOriginProtection
	mux      *http.ServeMux

	requests, nodeRequests chan struct{} // semaphores for HTTP requests and node requests in progress
	large                  chan struct{} // semaphore for the one request with a large body
}

//go:embed web
var embedded embed.FS

// New returns a Console.
func New(o Options) *Console {
	if o.IsTLS == nil {
		o.IsTLS = func(r *http.Request) bool { return r.TLS != nil }
	}
	if o.Refuse == nil {
		o.Refuse = func(*http.Request) string { return "" }
	}
	c := &Console{Options: o, sessions: newSessions(o.Now), origins: http.NewCrossOriginProtection(),
		mux:      http.NewServeMux(),
		requests: make(chan struct{}, maxConcurrentRequests), nodeRequests: make(chan struct{},
			maxConcurrentNodeRequests),
		large: make(chan struct{}, 1)}
	files, err := fs.Sub(embedded, "web")
	if err != nil {
		panic("console: " + err.Error()) // the folder is embedded above
	}
	c.mux.Handle("GET /console/", http.StripPrefix("/console", c.files(files)))
	c.mux.HandleFunc("GET /console/session", c.getSession)
	c.mux.HandleFunc("POST /console/session", c.sameOrigin(c.login))
	c.mux.HandleFunc("DELETE /console/session", c.sameOrigin(c.logout))
	c.mux.HandleFunc("POST /console/run", c.sameOrigin(c.authenticated(c.run)))
	c.mux.HandleFunc("POST /console/may", c.sameOrigin(c.authenticated(c.may)))
	for route, serve := range o.Extra {
		c.mux.HandleFunc("POST /console/"+route,
			c.sameOrigin(c.authenticated(func(w http.ResponseWriter, r *http.Request, _ User) { serve(w, r) })))
	}
	return c
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	for name, value := range securityHeaders {
		w.Header().Set(name, value)
	}
	w.Header().Set("Cache-Control", "no-store")
	c.mux.ServeHTTP(w, r)
}

// files serves the static files. Browsers must revalidate them, so the pages always match the node's version.
func (c *Console) files(files fs.FS) http.Handler {
	serve := http.FileServerFS(files)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-cache")
		serve.ServeHTTP(w, r)
	})
}

// sameOrigin admits only requests from the console's own pages.
func (c *Console) sameOrigin(serve http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if why := c.crossSite(r); why != "" {
			fail(w, http.StatusForbidden, why)
			return
		}
		serve(w, r)
	}
}

// authenticated admits only logged-in users.
func (c *Console) authenticated(serve func(http.ResponseWriter, *http.Request, User)) http.HandlerFunc {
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

// user returns the user of a request's session.
func (c *Console) user(r *http.Request) (User, bool) {
	cookie, err := r.Cookie(c.Cookie)
	if err != nil {
		return User{}, false
	}
	u, ok := c.sessions.find(cookie.Value)
	if !ok || c.Refuse(r) != "" || barred(u, r) != "" {
		return User{}, false
	}
	if !c.Backend.Valid(u) {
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

// getSession responds with the logged-in user, which is empty if there is none.
func (c *Console) getSession(w http.ResponseWriter, r *http.Request) {
	u, _ := c.user(r)
	respond(w, http.StatusOK, whoami{u.Name, u.Open, c.Mode})
}

func (c *Console) login(w http.ResponseWriter, r *http.Request) {
	var body struct{ User, Password string }
	r.Body = http.MaxBytesReader(w, r.Body, maxLoginBody)
	if !decode(w, r, &body) {
		return
	}
	if why := c.Refuse(r); why != "" {
		fail(w, http.StatusForbidden, why)
		return
	}
	u, err := c.Backend.Login(addressOf(r), body.User, body.Password)
	if err != nil {
		fail(w, http.StatusUnauthorized, err.Error())
		return
	}
	if why := barred(u, r); why != "" {
		fail(w, http.StatusForbidden, why)
		return
	}
	http.SetCookie(w, c.cookie(r, c.sessions.begin(u), int(sessionLife/time.Second)))
	respond(w, http.StatusOK, whoami{u.Name, u.Open, c.Mode})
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
		Name: c.Cookie, Value: token, Path: "/console/", MaxAge: age, HttpOnly: true,
		SameSite: http.SameSiteStrictMode, Secure: c.IsTLS(r),
	}
}

func respond(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails only if the browser has disconnected
}

func fail(w http.ResponseWriter, status int, why string) {
	respond(w, status, map[string]string{"error": why})
}

// CookieFor returns the cookie name for a server on a port.
func CookieFor(port int) string { return fmt.Sprint("kindred-console-", port) }
