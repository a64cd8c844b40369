package main

import (
	"os"
	"strings"
	"testing"
)

// The keys may be in another region, or on their way from there.
func TestALinkedRegionIsNotEmptyForARestore(t *testing.T) {
	t.Parallel()
	eu, us := twoRegions(t)
	c, folder := eu.client(), t.TempDir()
	c.want("OK", "ACL", "SETUSER", "fired")
	c.want("1", "INCR", "eu:token")
	eu.cli(0, "backup", folder)
	c.want("1", "ACL", "DELUSER", "fired")
	us.client().want("0", "DBSIZE")
	wantText(t, us.cli(1, "restore", folder).err, "regions are linked", "--keep --settings")

	first, second := twoRegions(t)
	second.cli(0, "restore", folder, "--keep", "--settings")
	first.client().want("1", "GET", "eu:token")
	second.client().want("[default fired]", "ACL", "USERS")
}

// Each backup builds on the one before it, and the stored key never changes.
func TestBackupsLeaveOutKeysWhoseHomeHasMoved(t *testing.T) {
	t.Parallel()
	eu, _ := twoRegions(t)
	folder, target := t.TempDir(), serve(t, "")
	eu.client().want("OK", "MSET", "eu:token", "1", "shared", "1")
	for _, step := range []struct{ home, keys string }{{"eu", "2 keys"}, {"us", "1 key"}, {"eu", "2 keys"}} {
		eu.cli(0, "region", "place", "eu:*", "home", step.home, "--force")
		eu.cli(0, "backup", folder)
		wantText(t, target.cli(0, "restore", folder, "--replace").out, step.keys+" written")
	}
}

func TestAContinuousBackupStartsOverWhenAHomeMoves(t *testing.T) {
	t.Parallel()
	eu, _ := twoRegions(t)
	c, folder := eu.client(), t.TempDir()
	c.want("1", "INCR", "eu:token")
	archiver := startArchiver(eu, folder)
	awaitRestorable(t, c, folder)
	eu.cli(0, "region", "place", "eu:*", "home", "us", "--force")
	await(t, "another backup", func() bool { return strings.Count(archiver.log.String(), ": copied ") >= 2 })
	archiver.signal(os.Interrupt)
	archiver.wait()
	target := serve(t, "")
	target.cli(0, "restore", folder)
	target.client().want("1", "EXISTS", "eu:token", "later")
}
