package script

import (
	"bytes"
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"strings"
	"sync/atomic"

	"github.com/kindredkv/kindred/internal/lua"
	"github.com/kindredkv/kindred/resp"
)

// Flags are the flags that a script or function declares.
type Flags uint8

// The flags of scripts and functions.
const (
	NoWrites Flags = 1 << iota
	AllowOOM
	AllowStale
	NoCluster
	AllowCrossSlot
	// Undeclared is set for a script without a #!lua line, which has the permissions of scripts before Redis 7.
	Undeclared
)

// flagNames are the names of the flags, by bit.
var flagNames = [...]string{"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"}

// Names returns the names of the flags that are set.
func (f Flags) Names() []string {
	var names []string
	for i, name := range flagNames {
		if f&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

func flagOf(name string) (Flags, bool) {
	for i, n := range flagNames {
		if n == name {
			return 1 << i, true
		}
	}
	return 0, false
}

// Script is a compiled script.
type Script struct {
	// SHA identifies the script for EVALSHA: 40 hexadecimal digits.
	SHA   string
	Text  string
	Flags Flags
	// Attachment is free for the host's use.
	Attachment atomic.Value

	program *lua.Program
}

// SHA returns the SHA1 of a script's source, as used by EVALSHA.
func SHA(text string) string {
	sum := sha1.Sum([]byte(text))
	return hex.EncodeToString(sum[:])
}

// scriptChunk is a script's chunk name in error messages.
const scriptChunk = "@user_script"

// Compile compiles a script. The error's text is the reply to the client.
func Compile(text string) (*Script, error) {
	flags, body, err := shebang(text)
	if err != nil {
		return nil, err
	}
	p, err := lua.Compile(body, scriptChunk)
	if err != nil {
		return nil, errors.New("ERR Error compiling script (new function): " + err.Error())
	}
	return &Script{SHA: SHA(text), Text: text, Flags: flags, program: p}, nil
}

// FlagsOf returns the flags of a script without compiling it; Undeclared for a text with an invalid first line.
func FlagsOf(text []byte) Flags {
	flags, _, err := shebang(string(text[:bytes.IndexByte(text, '\n')+1]))
	if err != nil {
		return Undeclared
	}
	return flags
}

// shebang parses a script's "#!lua flags=…" line. The returned body keeps its line numbers.
func shebang(text string) (Flags, string, error) {
	if !strings.HasPrefix(text, "#!") {
		return Undeclared, text, nil
	}
	end := strings.IndexByte(text, '\n')
	if end < 0 {
		return 0, "", errors.New("ERR Invalid script shebang")
	}
	words := splitWords(text[:end])
	if len(words) == 0 {
		return 0, "", errors.New("ERR Invalid engine in script shebang")
	}
	if words[0] != "#!lua" {
		return 0, "", errors.New("ERR Unexpected engine in script shebang: " + words[0])
	}
	var flags Flags
	for _, word := range words[1:] {
		list, ok := strings.CutPrefix(word, "flags=")
		if !ok {
			return 0, "", errors.New("ERR Unknown lua shebang option: " + word)
		}
		for name := range strings.SplitSeq(list, ",") {
			f, ok := flagOf(name)
			if !ok && list != "" {
				return 0, "", errors.New("ERR Unexpected flag in script shebang: " + name)
			}
			flags |= f
		}
	}
	return flags, text[end:], nil
}

// splitWords splits a line by the rules of inline commands. It returns nil if the quoting is invalid.
func splitWords(line string) []string {
	parts, ok := resp.SplitWords([]byte(line))
	if !ok {
		return nil
	}
	words := make([]string, len(parts))
	for i, p := range parts {
		words[i] = string(p)
	}
	return words
}
