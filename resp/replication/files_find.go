package replication

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// FileSet is an RDB file, an append-only file, or the parts of one in their manifest's order.
type FileSet struct {
	Names []string
	// Bytes is their total size on disk.
	Bytes int64
	// Choice says which files of a directory were chosen, and why. It is empty when a file was named.
	Choice string
}

// FindFiles resolves a name to the file itself, the files of a manifest, or the files that Redis would load from a
// directory. Any of them may be compressed with gzip.
func FindFiles(name string) (*FileSet, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	s := &FileSet{}
	if info.IsDir() {
		dir := name
		if name, s.Choice, err = choose(os.DirFS(dir)); err != nil {
			return nil, fmt.Errorf("%s: %w", dir, err)
		}
		name = filepath.Join(dir, name)
	}
	s.Names = []string{name}
	if hasExtension(name, ".manifest") {
		if s.Names, err = manifestParts(name); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	for _, part := range s.Names {
		info, err := os.Stat(part)
		if err != nil {
			return nil, err
		}
		if !info.Mode().IsRegular() {
			return nil, &fs.PathError{Op: "read", Path: part, Err: errors.New("not a regular file")}
		}
		s.Bytes += info.Size()
	}
	return s, nil
}

const gz = ".gz"

func hasExtension(name, extension string) bool {
	return strings.HasSuffix(strings.TrimSuffix(name, gz), extension)
}

// manifestParts are the paths of the files that a manifest names. A part that is missing may have been compressed.
func manifestParts(manifest string) ([]string, error) {
	file, err := os.Open(manifest)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // only read
	in, err := decompressed(file)
	if err != nil {
		return nil, err
	}
	const maxManifest = 1 << 20
	text, err := io.ReadAll(io.LimitReader(in, maxManifest+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxManifest {
		return nil, fmt.Errorf("%w: too long for a manifest", ErrFormat)
	}
	names, err := parseManifest(string(text))
	for i, name := range names {
		names[i] = filepath.Join(filepath.Dir(manifest), name)
		if !exists(names[i]) && exists(names[i]+gz) {
			names[i] += gz
		}
	}
	return names, err
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// choose picks the file that a Redis would load from its directory: the append-only file if there is one, unless a
// configuration file in the directory turns that off, and otherwise the RDB file.
func choose(dir fs.FS) (name, choice string, err error) {
	conf, confErr := readConf(dir)
	if _, err := fs.ReadDir(dir, conf["appenddirname"]); isUnreadable(err) && conf["appendonly"] != "no" {
		return "", "", fmt.Errorf("%w: allow reading it, or name a file", err)
	}
	aof, err := pick(dir, conf["appenddirname"]+"/"+conf["appendfilename"]+".manifest", "*.manifest", "*/*.manifest",
		conf["appendfilename"], "*.aof")
	if err != nil && conf["appendonly"] != "no" {
		return "", "", err
	}
	dump, err := pick(dir, conf["dbfilename"], "*.rdb")
	inManifestDir := hasExtension(aof, ".manifest") && !strings.Contains(aof, "/") // its RDB file is the base
	switch {
	case aof != "" && (inManifestDir || (dump == "" && err == nil)):
		return aof, aof + ", the only data there", nil
	case aof != "" && confErr != nil:
		return "", "", fmt.Errorf("%w: it says whether %s is current; allow reading it, or name a file", confErr, aof)
	case aof != "" && conf["appendonly"] != "no":
		return aof, aof + ", as Redis does with appendonly yes. To import an RDB file instead, name it", nil
	case err != nil:
		return "", "", err
	case dump == "":
		return "", "", errors.New("it has no RDB file, append-only file or manifest")
	case aof != "":
		return dump, dump + ", since the configuration file there says appendonly no", nil
	default:
		return dump, dump + ", since there is no append-only file", nil
	}
}

// isUnreadable reports whether an error is about a file that exists.
func isUnreadable(err error) bool {
	return err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrInvalid)
}

// pick returns the file that matches the first of the patterns that any file matches, or "" if none does.
func pick(dir fs.FS, patterns ...string) (string, error) {
	for _, pattern := range patterns {
		for _, extension := range []string{"", gz} {
			found, _ := fs.Glob(dir, pattern+extension) // a configured name that is no pattern matches nothing
			found = slices.DeleteFunc(found, func(name string) bool {
				return strings.HasPrefix(filepath.Base(name), "temp-") // Redis has not finished it
			})
			switch len(found) {
			case 0:
			case 1:
				return found[0], nil
			default:
				return "", fmt.Errorf("it has %s: name one of them", strings.Join(found, " and "))
			}
		}
	}
	return "", nil
}

// readConf returns the directives that name a Redis's files, from a configuration file in the directory or by default.
// They are valid even if there is an error.
func readConf(dir fs.FS) (conf map[string]string, unreadable error) {
	conf = map[string]string{
		"dbfilename": "dump.rdb", "appenddirname": "appendonlydir", "appendfilename": "appendonly.aof",
	}
	for _, name := range []string{"redis.conf", "valkey.conf"} {
		text, err := fs.ReadFile(dir, name)
		if isUnreadable(err) {
			unreadable = err
		}
		for line := range strings.Lines(string(text)) {
			if words := strings.Fields(line); len(words) == 2 {
				conf[strings.ToLower(words[0])] = strings.Trim(words[1], `"'`)
			}
		}
	}
	return conf, unreadable
}
