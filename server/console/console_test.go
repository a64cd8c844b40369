package console

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
)

// fake is a cluster in which every command answers with its last argument.
type fake struct {
	open    bool
	gone    bool
	address string // of the latest login
}

func (f *fake) Login(from net.Addr, user, password string) (User, error) {
	f.address = from.String()
	if !f.open && password != "right" {
		return User{}, errors.New("WRONGPASS")
	}
	return User{Name: "u" + user, Open: f.open}, nil
}

func (f *fake) Valid(User) bool { return !f.gone }

func (f *fake) Run(_ User, _ net.Addr, node string, commands []byte, _ time.Duration) ([]byte, error) {
	if node == "away" {
		return nil, errors.New("it is away")
	}
	var out []byte
	for c := newReplies(commands); ; {
		args, err := redis.ByteSlices(c.Receive())
		if err != nil {
			return out, nil
		}
		if last := args[len(args)-1]; string(last) == "error" {
			out = append(out, "-ERR no\r\n"...)
		} else {
			out = append(out, AppendCommand(nil, [][]byte{last})[len("*1\r\n"):]...)
		}
	}
}

func (f *fake) May(_ User, args [][]byte) bool { return string(args[0]) == "GET" }

// browser sends requests as a page of the console does, unless change says otherwise.
type browser struct {
	t       *testing.T
	console *Console
	cookies []*http.Cookie
	change  func(*http.Request)
}

func (b *browser) send(method, path, body string) *httptest.ResponseRecorder {
	b.t.Helper()
	r := httptest.NewRequest(method, "http://127.0.0.1:9379"+path, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:5000"
	r.Header.Set(csrfHeader, "1")
	for _, c := range b.cookies {
		r.AddCookie(c)
	}
	if b.change != nil {
		b.change(r)
	}
	w := httptest.NewRecorder()
	b.console.ServeHTTP(w, r)
	if set := w.Result().Cookies(); len(set) > 0 {
		b.cookies = set
	}
	return w
}

func (b *browser) want(status int, method, path, body string) string {
	b.t.Helper()
	w := b.send(method, path, body)
	if w.Code != status {
		b.t.Errorf("%s %s %s answers %d %s, want %d", method, path, body, w.Code, w.Body, status)
	}
	return w.Body.String()
}

func begin(t *testing.T, f *fake) (*browser, *time.Time) {
	now := time.Unix(1_800_000_000, 0)
	return &browser{
		t: t, console: New(Options{Backend: f, Cookie: CookieFor(9379), Now: func() time.Time { return now }}),
	}, &now
}

func TestSession(t *testing.T) {
	b, now := begin(t, &fake{})
	b.want(401, "POST", "/console/may", `{}`)
	b.want(401, "POST", "/console/run", `{"asks":[]}`)
	b.want(401, "POST", "/console/session", `{"user":"a","password":"wrong"}`)
	b.want(400, "POST", "/console/session", `{`)
	b.want(200, "POST", "/console/session", `{"user":"a","password":"right"}`)
	c := b.cookies[0]
	if !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.Path != "/console/" || c.Secure || len(c.Value) < 32 {
		t.Errorf("the cookie is %v", c)
	}
	if got := b.want(200, "GET", "/console/session", ""); got != `{"user":"ua","open":false,"mode":""}`+"\n" {
		t.Errorf("the session is %s", got)
	}
	*now = now.Add(sessionIdle)
	b.want(200, "POST", "/console/may", `{}`)
	*now = now.Add(sessionIdle + time.Second)
	b.want(401, "POST", "/console/may", `{}`)

	b.want(200, "POST", "/console/session", `{"password":"right"}`)
	for range sessionLife / sessionIdle {
		*now = now.Add(sessionIdle)
		b.want(200, "POST", "/console/may", `{}`)
	}
	*now = now.Add(time.Second)
	b.want(401, "POST", "/console/may", `{}`)

	b.want(200, "POST", "/console/session", `{"password":"right"}`)
	kept := b.cookies
	b.want(204, "DELETE", "/console/session", "")
	b.cookies = kept
	b.want(401, "POST", "/console/may", `{}`)
}

// A session ends when the user is removed or gets another password.
func TestSessionEndsWithUser(t *testing.T) {
	f := &fake{}
	b, _ := begin(t, f)
	b.want(200, "POST", "/console/session", `{"password":"right"}`)
	f.gone = true
	b.want(401, "POST", "/console/run", `{"asks":[]}`)
	f.gone = false
	b.want(401, "POST", "/console/run", `{"asks":[]}`)
}

func TestSessionsAreBounded(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	s := newSessions(func() time.Time { return now })
	first := s.begin(User{Name: "first"})
	now = now.Add(time.Second)
	second := s.begin(User{Name: "second"})
	now = now.Add(time.Second)
	for range maxSessions - 1 {
		s.begin(User{})
	}
	_, one := s.find(first)
	_, two := s.find(second)
	if one || !two || len(s.all) != maxSessions {
		t.Errorf("there are %d sessions; the oldest: %t, the next: %t", len(s.all), one, two)
	}
}

// Cross-site requests are rejected, even with a valid cookie.
func TestForeignRequests(t *testing.T) {
	header := func(name, value string) func(*http.Request) {
		return func(r *http.Request) { r.Header.Set(name, value) }
	}
	for name, change := range map[string]func(*http.Request){
		"no header of its own": header(csrfHeader, ""),
		"another origin":       header("Origin", "http://evil.example"),
		"another port":         header("Origin", "http://127.0.0.1:80"),
		"another site":         header("Sec-Fetch-Site", "cross-site"),
		"a sister of the site": header("Sec-Fetch-Site", "same-site"),
	} {
		t.Run(name, func(t *testing.T) {
			b, _ := begin(t, &fake{})
			b.want(200, "POST", "/console/session", `{"password":"right"}`)
			b.change = change
			b.want(403, "POST", "/console/run", `{"asks":[]}`)
			b.want(403, "POST", "/console/may", `{"commands":[]}`)
			b.want(403, "POST", "/console/session", `{"password":"right"}`)
			b.want(403, "DELETE", "/console/session", "")
		})
	}
}

// Without a password every visitor is logged in, so DNS rebinding and proxies must be rejected.
func TestOpenConsole(t *testing.T) {
	for host, want := range map[string]int{
		"127.0.0.1:9379": 200, "localhost:9379": 200, "LOCALHOST": 200, "[::1]:9379": 200,
		"[::1]": 200, "10.0.0.7:9379": 200,
		"evil.example:9379": 403, "evil.example": 403, "127.0.0.1.evil.example": 403,
		"localhost.evil.example": 403, "": 403,
	} {
		b, _ := begin(t, &fake{open: true})
		b.change = func(r *http.Request) { r.Host = host }
		b.want(want, "POST", "/console/session", `{}`)
	}
	for _, name := range []string{"X-Forwarded-For", "Forwarded"} {
		b, _ := begin(t, &fake{open: true})
		b.want(200, "POST", "/console/session", `{}`)
		b.change = func(r *http.Request) { r.Header.Set(name, "1.2.3.4") }
		b.want(401, "POST", "/console/may", `{}`)
		b.want(403, "POST", "/console/session", `{}`)
	}
}

// Protected mode goes by the address that a request comes from.
func TestLoginTellsAddress(t *testing.T) {
	f := &fake{}
	b, _ := begin(t, f)
	b.change = func(r *http.Request) { r.RemoteAddr = "[2001:db8::1]:77" }
	b.want(200, "POST", "/console/session", `{"password":"right"}`)
	if f.address != "[2001:db8::1]:77" {
		t.Errorf("the login comes from %s", f.address)
	}
}

func TestRun(t *testing.T) {
	f := &fake{}
	b, _ := begin(t, f)
	b.want(200, "POST", "/console/session", `{"password":"right"}`)
	for body, want := range map[string]string{
		`{"asks":[{"commands":[["GET","a"],["GET","error"]]}]}`: `{"answers":[{"replies":["a",{"error":"ERR no"}]}]}`,
		`{"asks":[{"node":"away","commands":[["GET","a"]]},{"commands":[["b"]]}]}`: `{"answers":[{"error":"it is ` +
			`away"},{"replies":["b"]}]}`,
		`{"asks":[{"db":7,"commands":[["GET","a"]]}]}`: `{"answers":[{"replies":["a"]}]}`,
		`{"asks":[{"commands":[]}]}`:                   `{"answers":[{"replies":[]}]}`,
		`{"asks":[{"commands":[[]]}]}`: `{"answers":[{"error":"a command ` +
			`is empty"}]}`,
		// Each character is a byte, both ways.
		`{"asks":[{"commands":[["\u0000\u00ff\"\\\n</script>"]]}]}`: `{"answers":[{"replies":` +
			`["\u0000ÿ\"\\\u000a</script>"]}]}`,
	} {
		if got := b.want(200, "POST", "/console/run", body); got != want {
			t.Errorf("%s answers %s, want %s", body, got, want)
		}
	}
	b.want(400, "POST", "/console/run", `{"asks":[{"commands":[["\u0100"]]}]}`)
	b.want(400, "POST", "/console/run", `{"asks":[{"commands":[["`+strings.Repeat("x", maxRequestBody)+`"]]}]}`)
	if got := b.want(200,
		"POST", "/console/may", `{"commands":[["GET","a"],["SET","a"],[]]}`); got != `{"may":[true,false,false]}`+"\n" {
		t.Errorf("the rights are %s", got)
	}
}

// The replies to one request share a size limit, and those within it are returned.
func TestRunIsBounded(t *testing.T) {
	b, _ := begin(t, &fake{})
	b.want(200, "POST", "/console/session", `{"password":"right"}`)
	half := strings.Repeat("x", MaxReplyBytes*2/5)
	one := `{"commands":[["` + half + `"]]}`
	if got := b.want(200, "POST", "/console/run", `{"asks":[`+one+`,`+one+`]}`); strings.Contains(got, "longer than") {
		t.Error("what has room is refused")
	}
	many := strings.Repeat(`{"commands":[["GET","a"]]},`, maxNodeRequests-1) + `{"commands":[["GET","a"]]}`
	if got := b.want(200, "POST", "/console/run", `{"asks":[`+many+`]}`); strings.Count(got,
		`["a"]`) != maxNodeRequests {
		t.Errorf("%d nodes are asked", strings.Count(got, `["a"]`))
	}
	b.want(400, "POST", "/console/run", `{"asks":[`+many+`,{}]}`)
	var budget atomic.Int64
	budget.Store(3)
	if got := b.console.runOnNode(User{}, nil, &nodeRequest{Commands: [][]text{{text("GET"), text("a")}}},
		&budget); !strings.Contains(string(got), "longer than") {
		t.Errorf("%s", got)
	}
}

// Replies of all types are JSON, and numbers stay exact.
func TestReplies(t *testing.T) {
	for raw, want := range map[string]string{
		":7\r\n": "7", "$-1\r\n": "null", "*-1\r\n": "null", "+OK\r\n": `"OK"`, "*0\r\n": "[]",
		":9007199254740993\r\n": `"9007199254740993"`, "*2\r\n:1\r\n*1\r\n-ERR x\r\n": `[1,[{"error":"ERR x"}]]`,
	} {
		reply, err := newReplies([]byte(raw)).Receive()
		if err != nil {
			t.Fatal(err)
		}
		if got := string(appendReply(nil, reply)); got != want {
			t.Errorf("%q is %s, want %s", raw, got, want)
		}
	}
}

// The pages load nothing from elsewhere, and have no script but the files: the policy would have browsers refuse it.
func TestFiles(t *testing.T) {
	b, _ := begin(t, &fake{})
	w := b.send("GET", "/console/", "")
	if w.Code != 200 || !strings.Contains(w.Body.String(), "main.js") {
		t.Errorf("the page is %d %s", w.Code, w.Body)
	}
	for name, part := range map[string]string{
		"Content-Security-Policy": "frame-ancestors 'none'", "X-Frame-Options": "DENY",
		"X-Content-Type-Options": "nosniff",
	} {
		if got := w.Header().Get(name); !strings.Contains(got, part) {
			t.Errorf("%s is %q", name, got)
		}
	}
	files, err := embedded.ReadDir("web")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		text, err := embedded.ReadFile("web/" + f.Name())
		if err != nil {
			t.Fatal(err)
		}
		for _, bad := range []string{
			"innerHTML", "outerHTML", "insertAdjacentHTML", "eval(", "style=\"", "onclick=\"", "https://", "url(",
		} {
			if strings.Contains(string(text), bad) {
				t.Errorf("%s has %s", f.Name(), bad)
			}
		}
		if got := b.send("GET", "/console/"+f.Name(), "").Code; got != 200 && f.Name() != "index.html" {
			t.Errorf("%s answers %d", f.Name(), got)
		}
	}
	b.want(404, "GET", "/console/nothing", "")
}
