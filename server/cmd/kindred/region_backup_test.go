package main

import "testing"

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
