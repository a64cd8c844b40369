package main

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// demonstration is a running demo with its temporary directory.
type demonstration struct {
	*node
	temp string
	page *page
}

func startDemo(t *testing.T, flags ...string) *demonstration {
	t.Helper()
	port := freePorts(t, 6)
	d := &demonstration{node: &node{t: t, port: port, log: &output{}, done: make(chan struct{})}, temp: t.TempDir()}
	d.cmd = exec.Command(binary, append([]string{"demo", "--no-browser", "--port", strconv.Itoa(port)}, flags...)...)
	d.cmd.Env = append(os.Environ(), "TMPDIR="+d.temp)
	d.cmd.Stdout, d.cmd.Stderr = d.log, d.log
	if err := d.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = d.cmd.Wait() // tests inspect the process state
		close(d.done)
	}()
	t.Cleanup(d.kill)
	await(t, "the demo shows its page", func() bool {
		if d.ended() {
			t.Fatalf("the demo ended:\n%s", d.log)
		}
		return d.logged("Ctrl-C")
	})
	d.page = d.node.page()
	d.page.port = 0
	return d
}

var onceLink = regexp.MustCompile(`once=(\w+)`)

// state is what the page shows.
func (d *demonstration) state() (p struct {
	Nodes []struct {
		ID, State string
		Port      int
		Region    struct{ Orders map[string]int }
	}
	All    struct{ Commands, Failed, Lost int64 }
	Events []struct{ Text string }
}) {
	d.t.Helper()
	if err := json.Unmarshal([]byte(d.page.request(http.StatusOK, "demo/state", "{}")), &p); err != nil {
		d.t.Fatal(err)
	}
	return p
}

func (d *demonstration) reported(text string) func() bool {
	return func() bool {
		for _, e := range d.state().Events {
			if strings.Contains(e.Text, text) {
				return true
			}
		}
		return false
	}
}

// The link admits one browser. The buttons work, clients lose no writes, and both sides of a partition are reported.
func TestDemo(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	once := onceLink.FindStringSubmatch(d.log.String())[1]
	d.page.want(401, "log in", "demo/state", "{}")
	d.page.want(200, `"mode":"demo"`, "session", `{"password":"`+once+`"}`)
	second := d.node.page()
	second.port = 0
	second.want(401, "already used", "session", `{"password":"`+once+`"}`)

	last := d.state().Nodes[4]
	do := func(what string) { d.page.want(200, "{}", "demo/do", `{"node":"`+last.ID+`","what":"`+what+`"}`) }
	do("cut")
	d.page.want(409, "as it is now", "demo/do", `{"node":"`+last.ID+`","what":"pause"}`)
	await(t, "both sides write", d.reported("Both sides have written"))
	await(t, "the lock holds", d.reported("was refused the lock"))
	await(t, "the cart is writable", d.reported("The cart stays writable"))
	do("back")
	await(t, "the sides agree", d.reported("still holds the lock, and the cart has milk and tea"))
	await(t, "siblings", d.reported("has two values"))
	do("kill")
	do("back")
	await(t, "the node is repaired", func() bool { return strings.Count(events(d), "has rejoined and caught up") == 2 })
	if now := d.state(); now.All.Commands == 0 || now.All.Lost != 0 || now.All.Failed != 0 {
		t.Errorf("clients noticed %+v", now.All)
	}
	d.signal(os.Interrupt)
	if code := d.wait(); code != 0 {
		t.Errorf("the exit code is %d:\n%s", code, d.log)
	}
	d.leavesNothing()
}

func TestDemoOfRegions(t *testing.T) {
	t.Parallel()
	d := startDemo(t, "--regions", "3")
	d.page.want(200, `"mode":"demo"`, "session", `{"password":"`+onceLink.FindStringSubmatch(d.log.String())[1]+`"}`)
	asia := d.state().Nodes[2].ID
	do := func(what string) { d.page.want(200, "{}", "demo/do", `{"node":"`+asia+`","what":"`+what+`"}`) }
	seenAt := func(node int) int { return d.state().Nodes[node].Region.Orders["asia"] }
	await(t, "orders cross", func() bool { return seenAt(0) > 0 })
	do("cut")
	await(t, "asia takes orders alone", func() bool { return seenAt(2) > seenAt(0)+20 })
	taken := seenAt(2)
	do("back")
	await(t, "they merge", func() bool { return seenAt(0) >= taken })
	do("kill")
	await(t, "the loss is reported", d.reported("asia was destroyed and removed"))
	do("back")
	await(t, "asia has its orders again", func() bool { return seenAt(2) >= taken })
	d.signal(os.Interrupt)
	d.leavesNothing()
}

func events(d *demonstration) (all string) {
	for _, e := range d.state().Events {
		all += e.Text + "\n"
	}
	return all
}

// leavesNothing checks that neither processes nor files are left.
func (d *demonstration) leavesNothing() {
	d.t.Helper()
	await(d.t, "no node is left", func() bool {
		for i := range 5 {
			if !refusesConnections((&node{port: d.port + 1 + i}).address(0)) {
				return false
			}
		}
		return true
	})
	await(d.t, "no file is left", func() bool {
		left, err := filepath.Glob(filepath.Join(d.temp, "*"))
		return err == nil && len(left) == 0
	})
}

// A killed demo cannot clean up, so its nodes do, even a paused one.
func TestKilledDemo(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	d.page.want(200, "demo", "session", `{"password":"`+onceLink.FindStringSubmatch(d.log.String())[1]+`"}`)
	paused := d.state().Nodes[2]
	if runtime.GOOS == "linux" {
		preventOrphaning(&node{t: t, port: paused.Port})
	}
	d.page.want(200, "{}", "demo/do", `{"node":"`+paused.ID+`","what":"pause"}`)
	d.signal(syscall.SIGKILL)
	d.leavesNothing()
}

// preventOrphaning adds a child of the test to the node's process group. The kernel's rule for orphaned groups then
// does not resume the node, just as if a thread of it had not stopped yet.
func preventOrphaning(n *node) {
	n.t.Helper()
	group, err := strconv.Atoi(n.client().field("process_id"))
	if err != nil {
		n.t.Fatal(err)
	}
	child := exec.Command("sleep", "600")
	child.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: group}
	if err := child.Start(); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() {
		_ = syscall.Kill(-group, syscall.SIGKILL) // the node too, if the test has failed
		_ = child.Wait()
	})
}
