package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// restartWith starts a stopped node again, with further flags.
func (n *node) restartWith(flags ...string) *node {
	n = launch(n.t, n.port, "", slices.Concat(n.cmd.Args[2:], flags)...)
	n.ready()
	return n
}

func (n *node) awaitRegionStatus(text string) {
	n.t.Helper()
	c := n.client()
	await(n.t, text, func() bool { return strings.Contains(c.do("REGION", "STATUS"), text) })
}

// copiedRegion returns two regions, of which us has a queue, and a copy of the directory of eu, which is stopped.
func copiedRegion(t *testing.T) (eu, us *node, copied string) {
	dir, copied := t.TempDir(), filepath.Join(t.TempDir(), "copy")
	eu, us = serve(t, dir, inRegion("eu")...), serve(t, "", inRegion("us")...)
	eu.cli(0, "region", "add", us.address(regionPort))
	eu.cli(0, "region", "place", "jobs", "home", "us")
	eu.client().want("2", "RPUSH", "jobs", "1", "2")
	eu.stop()
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return eu, us, copied
}

func TestACopyOfARegionLeavesTheOthersAlone(t *testing.T) {
	t.Parallel()
	_, us, copied := copiedRegion(t)
	for cause, flags := range map[string][]string{
		"cluster-name":        append(inRegion("eu"), "--cluster-name", "staging"),
		"lacks the directive": {"--region-secret", regionSecret},
		"directive region eu": inRegion("staging"),
	} {
		n := serve(t, copied, flags...)
		wantText(t, n.client().do("LPOP", "jobs"), "CLUSTERDOWN", cause)
		n.awaitRegionStatus(cause)
		n.stop()
	}
	n := serve(t, copied, "--cluster-name", "staging")
	n.cli(0, "region", "remove", "eu", "--force")
	n.client().want("1", "RPUSH", "jobs", "own")
	us.client().want("[1 2]", "LRANGE", "jobs", "0", "-1")
}

func TestARenamedRegionIsLinkedAgain(t *testing.T) {
	t.Parallel()
	eu, us, _ := copiedRegion(t)
	eu = eu.restartWith("--cluster-name", "renamed")
	wantText(t, eu.client().do("LLEN", "jobs"), "CLUSTERDOWN", "region add")
	us.awaitRegionStatus("cluster-name")
	eu.cli(0, "region", "add", us.address(regionPort))
	eu.client().want("1", "LPOP", "jobs")
	us.awaitRegionStatus("streaming")
}

func TestRestoreKeepsPlacement(t *testing.T) {
	t.Parallel()
	from, to, folder := serve(t, "", inRegion("eu")...), serve(t, ""), t.TempDir()
	from.cli(0, "region", "place", "cache:*", "local")
	from.cli(0, "region", "place", "eu:*", "home", "eu")
	from.cli(0, "backup", folder)
	to.cli(0, "restore", folder)
	wantText(t, to.cli(0, "region", "status").out, "cache:*  local", "eu:*     home eu")

	linked, _ := twoRegions(t)
	out := linked.cli(0, "restore", folder, "--keep", "--settings").out
	wantText(t, out, "Not restored", `"cache:*" local`)
	if strings.Contains(out, "eu:*") || strings.Contains(linked.client().do("REGION", "STATUS"), "cache:*") {
		t.Errorf("the rules of linked regions were changed, or an equal one is listed:\n%s", out)
	}
}

func TestAHomeIsRemovedAndCreatedAgain(t *testing.T) {
	t.Parallel()
	eu, us := twoRegions(t)
	eu.client().want("1", "INCR", "eu:token")
	add := func(n *node) string {
		out, err := exec.Command(binary, "region", "add", n.address(regionPort), "-s", us.address(0)).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return string(out)
	}
	if out := add(eu); strings.Contains(out, "becomes the home") {
		t.Errorf("a region that has its keys is reported as empty: %s", out)
	}
	us.cli(0, "region", "remove", "eu", "--force")
	eu.awaitRegionStatus("state removed")
	wantText(t, eu.client().do("INCR", "eu:token"), "CLUSTERDOWN", "has been removed")
	wantText(t, eu.cli(2, "health").err, "clear the directive region")
	if code := status(t, eu, "/readyz"); code != 503 {
		t.Errorf("/readyz of a removed region is %d", code)
	}
	eu.client().want("OK", "CONFIG", "SET", "region", "")
	eu.cli(0, "health")
	eu.client().want("2", "INCR", "eu:token")

	wantText(t, add(serve(t, "", inRegion("eu")...)), `eu becomes the home of "eu:*"`)
}
