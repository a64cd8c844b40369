package console

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
)

// endless is a body whose JSON string never ends. It counts the bytes that are read.
type endless struct{ read int }

func (e *endless) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = 'x'
	}
	e.read += len(b)
	return len(b), nil
}

// sendEndless makes a browser send endless bodies.
func sendEndless(b *browser, ctx context.Context) *endless {
	body := &endless{}
	b.change = func(r *http.Request) {
		*r = *r.WithContext(ctx)
		r.Body, r.ContentLength = io.NopCloser(io.MultiReader(strings.NewReader(`{"user":"`), body)), -1
	}
	return body
}

func TestBodiesAreBounded(t *testing.T) {
	for _, test := range []struct {
		loggedIn     bool
		method, path string
		status, most int
	}{
		{false, "POST", "/console/session", 400, 16 << 10},
		{false, "GET", "/console/session", 200, 0},
		{false, "DELETE", "/console/session", 204, 0},
		{false, "POST", "/console/run", 401, 0},
		{false, "POST", "/console/may", 401, 0},
		{true, "POST", "/console/session", 400, 16 << 10},
		{true, "POST", "/console/run", 400, 16 << 20},
		{true, "POST", "/console/may", 400, 16 << 20},
	} {
		b, _ := begin(t, &fake{})
		if test.loggedIn {
			b.want(200, "POST", "/console/session", `{"password":"right"}`)
		}
		body := sendEndless(b, t.Context())
		b.want(test.status, test.method, test.path, "")
		if body.read > test.most {
			t.Errorf("%+v: %d bytes were read", test, body.read)
		}
	}
}

func TestOneLargeBodyAtATime(t *testing.T) {
	b, _ := begin(t, &fake{})
	b.want(200, "POST", "/console/session", `{"password":"right"}`)
	b.console.large <- struct{}{}
	b.want(200, "POST", "/console/may", `{}`)
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	body := sendEndless(b, gone)
	b.send("POST", "/console/run", "")
	if body.read > 0 {
		t.Errorf("%d bytes were read while another large request was served", body.read)
	}
}
