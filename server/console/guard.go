package console

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
)

// policy is the Content Security Policy: resources from this server only, no inline scripts or styles, no strings
// parsed as markup, and no framing.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types " +
	"'none'"

// securityHeaders are sent with every response.
var securityHeaders = map[string]string{
	"Content-Security-Policy":      policy,
	"X-Frame-Options":              "DENY",
	"X-Content-Type-Options":       "nosniff",
	"Referrer-Policy":              "same-origin",
	"Cross-Origin-Opener-Policy":   "same-origin",
	"Cross-Origin-Resource-Policy": "same-origin",
}

// csrfHeader is sent by the console's pages. Another site could send it only with CORS permission, which is never
// granted.
const csrfHeader = "Kindred-Console"

// crossSite returns why a state-changing request is rejected as cross-site, or "".
func (c *Console) crossSite(r *http.Request) string {
	if r.Header.Get(csrfHeader) == "" {
		return "the header " + csrfHeader + " is missing: requests come from the console's own pages"
	}
	if err := c.origins.Check(r); err != nil {
		return "the request comes from another site"
	}
	return ""
}

// plainHost reports whether a request's Host is an IP address or localhost, which rules out DNS rebinding.
func plainHost(r *http.Request) bool {
	host := r.Host
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	host = strings.Trim(host, "[]")
	_, err := netip.ParseAddr(host)
	return err == nil || strings.EqualFold(host, "localhost")
}

// forwarded reports whether a request came through a proxy, so that its address is not the browser's.
func forwarded(r *http.Request) bool {
	return r.Header.Get("X-Forwarded-For") != "" || r.Header.Get("Forwarded") != ""
}

// barred returns why a passwordless user is rejected, or "". Anyone who can reach the page can be such a user.
func barred(u User, r *http.Request) string {
	switch {
	case !u.Open:
		return ""
	case !plainHost(r):
		return "without a password the console is served only at an IP address or localhost: set requirepass"
	case forwarded(r):
		return "without a password the console is not served through a proxy: set requirepass"
	}
	return ""
}

// addressOf returns a request's remote address.
func addressOf(r *http.Request) net.Addr {
	at, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return &net.TCPAddr{} // not loopback, so protected mode rejects it
	}
	return net.TCPAddrFromAddrPort(at)
}
