package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/resp/acl"
)

func load(t *testing.T, text string) *Config {
	t.Helper()
	loaded, err := Load([]string{"-"}, strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return &loaded.Config
}

func lines(users []*acl.User) (out []string) {
	for _, u := range users {
		out = append(out, u.Name+" "+u.Text())
	}
	return out
}

func TestUserLines(t *testing.T) {
	const hash = "2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881" // of x
	for text, want := range map[string][]string{
		"user alice on >x ~a:* +@read (+set ~b)": {
			"alice on sanitize-payload #" + hash + " ~a:* resetchannels -@all +@read (~b resetchannels -@all +set)"},
		// as with directives, the last line wins
		"user alice on\nuser alice off":                 {"alice off sanitize-payload resetchannels -@all"},
		"user alice on\nacl-pubsub-default allchannels": {"alice on sanitize-payload &* -@all"},
		// Redis writes the default user into every file. A line that adds nothing to requirepass is ignored.
		"user default on nopass sanitize-payload ~* &* +@all":      nil,
		"requirepass x\nuser default on #" + hash + " ~* &* +@all": nil,
		"requirepass x\nuser default on nopass ~* &* +@all":        nil,
		"user default on #" + hash +
			" ~* &* +@all": {"default on sanitize-payload #" + hash + " ~* &* +@all"},
		"requirepass x\nuser default on nopass ~* &* +@all -@dangerous": {"default on nopass sanitize-payload ~* &* " +
			"+@all -@dangerous"},
		"user default off": {"default off sanitize-payload resetchannels -@all"},
	} {
		if got := lines(load(t, text).Users); !slices.Equal(got, want) {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
	_, err := Load([]string{"-"}, strings.NewReader("user alice on <hunter2"))
	if err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("a password is shown, or a fault is not: %v", err)
	}
}

// CONFIG REWRITE keeps correct lines, and the file yields the current users.
func TestRewriteUsers(t *testing.T) {
	now := load(t, "user alice on >x +@all ~*\nuser bob off\nuser carol on nopass -@all").Users
	for text, want := range map[string]string{
		"port 1\n": "port 1\nuser alice ALICE\nuser bob BOB\nuser carol CAROL\n",
		"port 1\nuser alice on >x allkeys allcommands\nuser dave on\nuser bob on\nmaxclients 7\n": "port 1\nuser " +
			"alice on >x allkeys allcommands\n" +
			"user bob BOB\nmaxclients 7\nuser carol CAROL\n",
		"user default on nopass ~* &* +@all": "user default on nopass ~* &* +@all\nuser alice ALICE\nuser bob BOB\n" +
			"user carol CAROL\n",
	} {
		want = strings.NewReplacer("ALICE", now[0].Text(), "BOB", now[1].Text(), "CAROL", now[2].Text()).Replace(want)
		got := withUsers(text, ".", now)
		if got != want {
			t.Errorf("%q is\n%s\nwant\n%s", text, got, want)
		}
		if again := withUsers(got, ".", now); again != got {
			t.Errorf("it changes again:\n%s", again)
		}
	}
}

func TestUserFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users.acl")
	f := UserFile(path)
	if _, err := f.Read(); err == nil ||
		err.Error() != "Error loading ACLs, opening file '"+path+"': no such file or directory" {
		t.Errorf("no file: %v", err)
	}
	if err := f.Write("user a on\n"); err != nil {
		t.Fatal(err)
	}
	if text, err := f.Read(); err != nil || text != "user a on\n" {
		t.Errorf("%q %v", text, err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("a new file with passwords has the mode %v, %v", info.Mode(), err)
	}
}

func TestUserFileEncodings(t *testing.T) {
	for _, content := range []string{"\ufeffu\n", "u\r", "\xff\xfeu\x00\n\x00", "\xfe\xff\x00u\x00\n"} {
		file := UserFile(filepath.Join(t.TempDir(), "users.acl"))
		if err := file.Write(content); err != nil {
			t.Fatal(err)
		}
		if text, err := file.Read(); err != nil || text != "u\n" {
			t.Errorf("%q is read as %q, %v", content, text, err)
		}
	}
}

// A node must be able to start from whatever CONFIG REWRITE has written.
func TestRewriteKeepsQuotes(t *testing.T) {
	users := load(t, `user "o'brien" on >x "~o'brien:*" "&\"a\"" ~a\* "(+get ~it's)"`).Users
	live := NewLive(Default(), filepath.Join(t.TempDir(), "kindred.conf"))
	err := errors.Join(live.Set("requirepass", "«secret»", "serial-keys", "it's:*"), live.Rewrite(users))
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := Load([]string{live.File()}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if c := loaded.Config; !slices.Equal(lines(c.Users), lines(users)) || c.RequirePass != "«secret»" ||
		!slices.Equal(c.SerialKeys, []string{"it's:*"}) {
		t.Errorf("%v, users %q", c, lines(c.Users))
	}
}
