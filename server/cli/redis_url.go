package cli

import (
	"cmp"
	"errors"
	"net/url"
	"os"
	"strings"
)

const passwordHint = "set KINDRED_FOLLOW_AUTH, or use --password-file"

// None of these errors quotes the URL, which may hold a password.
var (
	errURLSyntax = errors.New("invalid URL: a / or @ in a password is written as %2F or %40, and " +
		"KINDRED_FOLLOW_AUTH takes it as it is")
	errURLForm = errors.New("what to follow is given as redis://HOST:PORT, or rediss://HOST:PORT for TLS, " +
		"without a database: all are taken")
	errNoPassword = errors.New("a user was given without a password: " + passwordHint)
)

// redisURL is the address of a Redis and the credentials for it.
type redisURL struct {
	host, port, user, password string
	tls                        bool
}

// parseRedisURL parses the URL argument of follow and compare. The password is that of the URL, else that in
// passwordFile, else that of the environment.
func parseRedisURL(text, passwordFile string) (redisURL, error) {
	at, err := url.Parse(text)
	if err != nil {
		return redisURL{}, errURLSyntax
	}
	at.Scheme = strings.Replace(at.Scheme, "valkey", "redis", 1)
	if (at.Scheme != "redis" && at.Scheme != "rediss") || at.Hostname() == "" || strings.Trim(at.Path, "/") != "" {
		return redisURL{}, errURLForm
	}
	u := redisURL{
		host: at.Hostname(), port: cmp.Or(at.Port(), defaultPort), user: at.User.Username(), tls: at.Scheme == "rediss",
	}
	if password, inURL := at.User.Password(); inURL {
		u.password = password
		return u, nil
	}
	u.password = os.Getenv("KINDRED_FOLLOW_AUTH")
	if passwordFile != "" {
		content, err := os.ReadFile(passwordFile)
		if err != nil {
			return redisURL{}, err
		}
		u.password = strings.TrimRight(string(content), "\r\n")
	}
	if u.user != "" && u.password == "" {
		return redisURL{}, errNoPassword
	}
	return u, nil
}
