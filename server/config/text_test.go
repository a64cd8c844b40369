package config

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

// utf16Text is a text as editors on Windows save it when told to write "Unicode".
func utf16Text(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(byteOrderMark + text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// Files with unusual encodings and line ends load like clean ones.
func TestFilesAsPeopleHaveThem(t *testing.T) {
	const clean = "# a node\nmaxclients 77\n\nrequirepass \"d\u00e9j\u00e0 vu\"\n"
	for name, text := range map[string]string{
		"clean":                  clean,
		"with a byte order mark": byteOrderMark + clean,
		"joined of two": byteOrderMark + "# a node\n" + byteOrderMark + strings.TrimPrefix(clean,
			"# a node\n"),
		"UTF-16, little end first":  utf16Text(binary.LittleEndian, clean),
		"UTF-16, big end first":     utf16Text(binary.BigEndian, clean),
		"with line ends of Windows": strings.ReplaceAll(clean, "\n", "\r\n"),
		"with line ends of old Mac": strings.ReplaceAll(clean, "\n", "\r"),
		"with the end mark of DOS":  clean + "\x1a",
		"with spaces of a web page": strings.Replace(clean, "maxclients 77", "\u00a0maxclients\u00a077\u00a0", 1),
		"with capitals and blanks":  strings.Replace(clean, "maxclients 77", "\t MaxClients   77 \t", 1),
	} {
		loaded, err := Load([]string{"-"}, strings.NewReader(text))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if c := loaded.Config; c.MaxClients != 77 || string(c.RequirePass) != "d\u00e9j\u00e0 vu" {
			t.Errorf("%s it reads as %d, %q", name, c.MaxClients, string(c.RequirePass))
		}
	}
}

// An unreadable line is reported with its cause.
func TestCausesAreNamed(t *testing.T) {
	const comment = "stdin:1: maxmemory: a comment must be on its own line and begin with #"
	for text, want := range map[string]string{
		"maxmemory 1gb # for now":        comment,
		"maxmemory 1gb #for now":         comment,
		"maxmemory # none":               comment,
		"maxmemory 1gb # that's all":     strings.Replace(comment, "maxmemory: ", "", 1),
		"; a comment":                    strings.Replace(comment, "maxmemory: ", "", 1),
		"// a comment":                   strings.Replace(comment, "maxmemory: ", "", 1),
		"requirepass \u201csecret\u201d": `stdin:1: quotes must be straight, " or '`,
		"p\x00o\x00r\x00t\x00 \x001\x00": "stdin: " + errNotText.Error(),
		"bind 127.0.0.1 # loopback":      strings.Replace(comment, "maxmemory", "bind", 1),
		"save 900 1 # a quarter":         strings.Replace(comment, "maxmemory", "save", 1),
	} {
		if _, err := Load([]string{"-"}, strings.NewReader(text)); err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
	// A value may begin with it.
	if loaded, err := Load([]string{"-"}, strings.NewReader("requirepass #1")); err != nil ||
		string(loaded.Config.RequirePass) != "#1" {
		t.Errorf("a password that begins with #: %v", err)
	}
}

func TestRewriteOfUTF16(t *testing.T) {
	dir := write(t, "k.conf", utf16Text(binary.LittleEndian, "# f\u00fcr mich\r\nport 7000\r\n"))
	file := filepath.Join(dir, "k.conf")
	loaded, err := Load([]string{file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	l := NewLive(loaded.Config, file)
	if err := l.Set("timeout", "5"); err != nil {
		t.Fatal(err)
	}
	if err := l.Rewrite(nil); err != nil {
		t.Fatal(err)
	}
	const want = "# f\u00fcr mich\r\nport 7000\r\n\n" + generated + "\ntimeout 5\n"
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("rewritten: %q, %v", got, err)
	}
}

// A relative include is looked for beside the file first, then in the working directory.
func TestIncludeIsFoundInBothPlaces(t *testing.T) {
	beside := write(t, "main.conf", "include one.conf\ninclude two.conf\ninclude three-*.conf\n",
		"one.conf", "zone beside\n")
	t.Chdir(write(t, "one.conf", "zone working\n", "two.conf", "weight 3\n", "three-a.conf", "timeout 7\n"))
	loaded, err := Load([]string{filepath.Join(beside, "main.conf")}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if c := loaded.Config; c.Zone != "beside" || c.Weight != 3 || c.Timeout.Seconds() != 7 {
		t.Errorf("loaded %v", c)
	}
}

func TestRenameCommand(t *testing.T) {
	load := func(text string) (*Loaded, error) { return Load([]string{"-"}, strings.NewReader(text)) }
	loaded, err := load("rename-command FLUSHALL \"\"\nrename-command CONFIG c\nrename-command c d\n" +
		"rename-command TRIMSLOTS \"\"\n")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, r := range loaded.Config.Renames {
		got = append(got, r.From+">"+r.To)
	}
	if want := []string{"FLUSHALL>", "CONFIG>c", "c>d"}; !slices.Equal(got, want) || len(loaded.Warnings) > 0 {
		t.Errorf("renames are %q, warnings %q", got, loaded.Warnings)
	}
	for text, want := range map[string]string{
		"rename-command FLUSHALL":                                    "wrong number of arguments",
		"rename-command GET set":                                     "another command has that name already",
		"rename-command FLUSHALL \"\"\nrename-command FLUSHALL \"\"": "there is no command of that name",
	} {
		if _, err := load(text); err == nil || !strings.HasSuffix(err.Error(), "rename-command: "+want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}
