package cli

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestParseRedisURL(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("file\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		url, file, env string
		want           redisURL
		err            error
	}{
		{url: "redis://h", want: redisURL{"h", "6379", "", "", false}},
		{url: "rediss://u:a%40b@[::1]:7/", file: file, env: "env", want: redisURL{"::1", "7", "u", "a@b", true}},
		{url: "redis://u@h:7", file: file, env: "env", want: redisURL{"h", "7", "u", "file", false}},
		{url: "redis://u@h:7", env: "env", want: redisURL{"h", "7", "u", "env", false}},
		{url: "redis://u:@h:7", env: "env", want: redisURL{"h", "7", "u", "", false}},
		{url: "valkeys://h", want: redisURL{"h", "6379", "", "", true}},
		{url: "redis://u@h", err: errNoPassword},
		{url: "redis://h", file: file + ".missing", err: os.ErrNotExist},
		{url: "redis://u:a/b@h", err: errURLSyntax},
		{url: "redis://h/1", err: errURLForm},
		{url: "redis://:7", err: errURLForm},
		{url: "http://h", err: errURLForm},
	} {
		t.Setenv("KINDRED_FOLLOW_AUTH", c.env)
		if got, err := parseRedisURL(c.url, c.file); got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: %+v, %v; want %+v, %v", c.url, got, err, c.want, c.err)
		}
	}
}
