package main

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"
)

// page is a browser at the console of a node.
type page struct {
	n      *node
	scheme string
	port   int // offset of the console port from the node's port
	client http.Client
}

func (n *node) page() *page {
	n.t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		n.t.Fatal(err)
	}
	return &page{n, "http", httpPort, http.Client{Jar: jar}}
}

// want sends a console request and checks the response.
func (p *page) want(status int, text, route, body string) {
	p.n.t.Helper()
	if got := p.request(status, route, body); !strings.Contains(got, text) {
		p.n.t.Errorf("%s %s answers %.300s, want %s", route, body, got, text)
	}
}

// request sends a console request and returns the response body.
func (p *page) request(status int, route, body string) string {
	p.n.t.Helper()
	r, err := http.NewRequest("POST", p.scheme+"://"+p.n.address(p.port)+"/console/"+route, strings.NewReader(body))
	if err != nil {
		p.n.t.Fatal(err)
	}
	r.Header.Set("Kindred-Console", "1")
	answer, err := p.client.Do(r)
	if err != nil {
		p.n.t.Fatal(err)
	}
	defer func() { _ = answer.Body.Close() }() // read-only
	got, err := io.ReadAll(answer.Body)
	if err != nil {
		p.n.t.Fatal(err)
	}
	if answer.StatusCode != status {
		p.n.t.Errorf("%s %s answers %d %.300s, want %d", route, body, answer.StatusCode, got, status)
	}
	return string(got)
}

// In the console, a user can see and change exactly what that user can as a client.
func TestConsole(t *testing.T) {
	t.Parallel()
	n := serve(t, t.TempDir(), "--requirepass", "first")
	c, admin, app := n.client(), n.page(), n.page()
	c.want("OK", "AUTH", "first")
	c.want("OK", "ACL", "SETUSER", "app", "on", ">pw", "~app:*", "+@read", "+@write")
	c.want("OK", "SET", "secret", "hidden")
	admin.want(401, "a password is needed", "session", `{}`)
	admin.want(401, "WRONGPASS", "session", `{"password":"wrong"}`)
	wantText(t, c.do("ACL", "LOG"), "reason auth", "127.0.0.1")
	admin.want(200, `"user":"default","open":false`, "session", `{"password":"first"}`)
	admin.want(200, `["hidden",1]`, "run", `{"asks":[{"commands":[["GET","secret"],["SADD","s","m"]]}]}`)

	app.want(200, `"user":"app"`, "session", `{"user":"app","password":"pw"}`)
	app.want(200, `[{"error":"NOPERM No permissions to access a key"},"OK",{"error":"NOPERM`, "run",
		`{"asks":[{"commands":[["GET","secret"],["SET","app:k","v"],["RING","COMMIT"]]}]}`)
	app.want(200,
		`[false,true,false]`, "may", `{"commands":[["GET","secret"],["GET","app:k"],["REPAIR","START","full"]]}`)

	c.want("OK", "CONFIG", "SET", "console", "no")
	app.want(404, "console is disabled", "session", `{}`)
	c.want("OK", "CONFIG", "SET", "console", "yes")

	c.want("OK", "CONFIG", "SET", "requirepass", "second")
	admin.want(401, "log in", "run", `{"asks":[]}`)
	c.want("1", "ACL", "DELUSER", "app")
	app.want(401, "log in", "run", `{"asks":[]}`)
	if strings.Contains(n.log.String(), "first") && strings.Contains(n.log.String(), "second") {
		t.Error("passwords are in the log")
	}
}

// Any node reports on all nodes, subject to the user's permissions on each.
func TestConsoleAsksOtherNodes(t *testing.T) {
	t.Parallel()
	nodes := threeZones(t)
	p := nodes[0].page()
	id := dial(t, nodes[2].address(clusterPort)).do("CLUSTER", "MYID")
	p.want(200, "default", "session", `{}`)
	p.want(200, "node_id:"+id, "run", `{"asks":[{"node":"`+id+`","commands":[["INFO","kindred"]]}]}`)
	p.want(200, "the node cannot be reached", "run", `{"asks":[{"node":"nobody","commands":[["PING"]]}]}`)
	p.want(200, "no reply ", "run", `{"asks":[{"node":"`+id+`","timeout":1000,"commands":[["BLPOP","nothing","0"]]}]}`)
}

// If clients must use TLS, so must the console.
func TestConsoleOverTLS(t *testing.T) {
	t.Parallel()
	n, trust := serveTLS(t, "no")
	p := n.page()
	p.want(403, "use https", "session", `{}`)
	p.scheme, p.client.Transport = "https", &http.Transport{TLSClientConfig: trust}
	p.want(200, "default", "session", `{}`)
	p.want(200, "PONG", "run", `{"asks":[{"commands":[["PING"]]}]}`)
	p.scheme = "http" // the cookie is not sent in the clear
	p.want(401, "log in", "run", `{"asks":[]}`)
}

// If clients need a certificate, so does the browser; monitoring does not.
func TestConsoleWantsCertificate(t *testing.T) {
	t.Parallel()
	n, trust := serveTLS(t, "yes")
	for want, with := range map[int]*tls.Config{200: trust, 403: {RootCAs: trust.RootCAs}} {
		p := n.page()
		p.scheme, p.client.Transport = "https", &http.Transport{TLSClientConfig: with}
		p.request(want, "session", `{}`)
		answer, err := p.client.Get("https://" + n.address(httpPort) + "/healthz")
		if err != nil {
			t.Fatal(err)
		}
		if err := answer.Body.Close(); err != nil || answer.StatusCode != 200 {
			t.Errorf("/healthz answers %d, %v", answer.StatusCode, err)
		}
	}
}
