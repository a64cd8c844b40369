//go:build linux

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// smallDisk mounts a file system of a few megabytes, and skips the test where that is not allowed.
func smallDisk(t *testing.T, megabytes int64) string {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can mount a small disk")
	}
	folder := t.TempDir()
	image, at := filepath.Join(folder, "image"), filepath.Join(folder, "disk")
	for _, err := range []error{
		os.WriteFile(image, nil, 0o600), os.Truncate(image, megabytes<<20), os.Mkdir(at, 0o755),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{{"mkfs.ext4", "-q", "-F", "-m", "0", image}, {"mount", "-o", "loop", image, at}} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Skipf("no small disk can be made here: %s: %v\n%s", args[0], err, out)
		}
	}
	t.Cleanup(func() {
		if out, err := exec.Command("umount", at).CombinedOutput(); err != nil {
			t.Errorf("umount: %v\n%s", err, out)
		}
	})
	return at
}

// take allocates space on a disk.
func take(t *testing.T, name string, megabytes int64) {
	t.Helper()
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }() // its contents do not matter
	if err := unix.Fallocate(int(f.Fd()), 0, 0, megabytes<<20); err != nil {
		t.Fatal(err)
	}
}

// takeRest allocates all remaining space.
func takeRest(t *testing.T, name string) {
	t.Helper()
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }() // its contents do not matter
	for block := make([]byte, 64<<10); err == nil; {
		_, err = f.Write(block)
	}
	if !errors.Is(err, unix.ENOSPC) {
		t.Fatal(err)
	}
}

// TestFullDisk fills the disk of one of three nodes. It keeps running and reports the problem, clients of the other
// nodes notice nothing, it can restart, and it catches up once it has space again.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	disk := smallDisk(t, 256)
	a := serve(t, t.TempDir())
	b := serve(t, t.TempDir(), joining(a)...)
	port := freePort(t)
	start := func() *node {
		n := launch(t, port,
			"", append([]string{"--port", strconv.Itoa(port), "--dir", filepath.Join(disk, "data")}, joining(a)...)...)
		n.ready()
		return n
	}
	c := start()
	awaitMembers(t, a, b, c)
	take(t, filepath.Join(disk, "balloon"), 130)

	bytes := make([]byte, 64<<10)
	for i := range bytes {
		bytes[i] = byte(rand.Uint32()) // incompressible
	}
	value := func(key int) string { return fmt.Sprint(key, " ", string(bytes)) }
	clients := []*client{a.client(), b.client()}
	keys := 0
	write := func(n int) {
		for end := keys + n; keys < end; keys++ {
			clients[keys%2].want("OK", "SET", strconv.Itoa(keys), value(keys))
		}
	}
	nearlyFull := func(n *node) bool { return strings.Contains(n.client().do("INFO", "kindred"), "disk_nearly_full:1") }
	for !nearlyFull(c) {
		if keys > 10_000 {
			t.Fatal("the disk does not run full")
		}
		write(20)
	}
	write(50)
	clients[0].want("1", "DEL", "0")
	await(t, "the log says so", func() bool { return strings.Contains(problems(c), "the disk is nearly full") })

	// Other files take the remaining space, and the node still restarts.
	takeRest(t, filepath.Join(disk, "more"))
	c.stop()
	takeRest(t, filepath.Join(disk, "yet more")) // the space that the shutdown freed
	c = start()
	// Check the log and not INFO: the store may have freed space by now, by deleting obsolete logs and tables.
	if !strings.Contains(problems(c), "the disk is nearly full") {
		t.Error("a full disk is not noticed at the start")
	}
	awaitMembers(t, a, b, c)
	write(20)

	for _, name := range []string{"balloon", "more", "yet more"} {
		if err := os.Remove(filepath.Join(disk, name)); err != nil {
			t.Fatal(err)
		}
	}
	back := c.client()
	await(t, "the node takes writes again", func() bool { return !nearlyFull(c) })
	for i := 1; i < keys; i++ {
		if back.do("QUORUM", "R", "3", "--", "GET", strconv.Itoa(i)) != value(i) {
			t.Errorf("key %d is not as it was acknowledged", i)
		}
	}
	await(t, "what was missed is brought", func() bool {
		return back.do("QUORUM", "R", "1", "--", "GET", strconv.Itoa(keys-1)) == value(keys-1)
	})
}

// TestDeletingMakesRoom fills the disk of a standalone node. It refuses additions with a clear error until enough has
// been deleted.
//
// It does not run in parallel: while compactions lag, those that find no space block the ones that would free some.
func TestDeletingMakesRoom(t *testing.T) {
	disk := smallDisk(t, 1024)
	take(t, filepath.Join(disk, "balloon"), 550)
	n := serve(t, filepath.Join(disk, "data"))
	bytes := make([]byte, 256<<10)
	for i := range bytes {
		bytes[i] = byte(rand.Uint32())
	}
	c := n.client()
	refused, keys := "", 0
	for ; refused == ""; keys++ {
		if keys == 10_000 {
			t.Fatal("the disk does not run full")
		}
		if reply := c.do("SET", strconv.Itoa(keys), string(bytes)); reply != "OK" {
			refused = reply
		}
	}
	wantText(t, refused, "MISCONF", "disk is nearly full")
	c.want(string(bytes), "GET", "0")
	for key := range keys - 1 {
		c.want("1", "DEL", strconv.Itoa(key))
	}
	await(t, "there is room again", func() bool { return c.do("SET", "new", "value") == "OK" })
}

// The data takes three fifths of the disk, and is overwritten until old versions would have filled the rest.
func TestOverwritesDoNotFillTheDisk(t *testing.T) {
	const keys, size = 2900, 64 << 10
	c := serve(t, filepath.Join(smallDisk(t, 300), "data"), "--maxmemory", "64mb").client()
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, size)
	_, _ = random.Read(value)
	for round := range 2 {
		for _, key := range rand.New(random).Perm(keys) {
			await(t, "the node has room", func() bool {
				return c.do("SET", strconv.Itoa(key), fmt.Sprint(round, key, string(value))) == "OK"
			})
		}
	}
	for key := range keys {
		if c.do("GET", strconv.Itoa(key)) != fmt.Sprint(1, key, string(value)) {
			t.Fatalf("key %d is not as it was acknowledged", key)
		}
	}
}
