package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/kindredkv/kindred/server/console"
)

// Options are how the demo runs.
type Options struct {
	// Dir has the data of the nodes. Empty: a folder that is removed at the end.
	Dir string
	// Port is that of the console; those of the nodes follow. 0: the first that are free from 7100 on.
	Port int
	// Browser opens the console in one, where there is a desktop.
	Browser bool
	// Program is what runs a node, before the arguments of `kindred serve`. The folder to be removed stands between.
	Program func(folder string) []string
}

// size is how many nodes there are.
const size = 5

// demo is a demo that runs.
type demo struct {
	ctx   context.Context
	nodes []*node
	tally tally
	story story
	watch sync.WaitGroup // scenes under way
}

// Run runs the demo until ctx ends, and then ends all that it has begun.
func Run(ctx context.Context, o Options, out io.Writer) (err error) {
	port := o.Port
	if port == 0 {
		if port = freePorts(); port == 0 {
			return errors.New("found no free ports: name some with --port")
		}
	}
	dir, folder, err := place(o.Dir)
	if err != nil {
		return err
	}
	if folder != "" {
		defer func() { err = errors.Join(err, os.RemoveAll(folder)) }()
	}
	ctx, cancel := context.WithCancel(ctx)
	d := &demo{ctx: ctx}
	program := o.Program(folder)
	for i := range size {
		var first *node
		if i > 0 {
			first = d.nodes[0]
		}
		d.nodes = append(d.nodes, newNode(program, dir, port+1+i, first))
	}
	defer d.end(folder == "")
	defer d.watch.Wait()
	defer cancel()
	if _, err := fmt.Fprintf(out, "Starting five nodes on the ports %d to %d…\n", port+1, port+size); err != nil {
		return err
	}
	if err := d.begin(); err != nil || ctx.Err() != nil {
		return err
	}
	return d.serve(port, o.Browser, dir, out)
}

// place is where the data goes, and the folder that is to be removed; empty for none.
func place(wanted string) (dir, folder string, err error) {
	if wanted == "" {
		folder, err = os.MkdirTemp("", "kindred-demo-")
		return folder, folder, err
	}
	dir, err = filepath.Abs(wanted)
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	return dir, "", err
}

// begin starts the nodes and the load.
func (d *demo) begin() error {
	for _, n := range d.nodes {
		if err := n.start(); err != nil {
			return err
		}
	}
	for _, n := range d.nodes {
		if !await(d.ctx, func() bool {
			return n.condition() == killed || field(n, "members_alive") == strconv.Itoa(size) && field(n, "node_state") == "member"
		}) || n.condition() == killed {
			if d.ctx.Err() != nil {
				return nil
			}
			log, _ := os.ReadFile(n.logFile)
			return fmt.Errorf("the node at port %d does not start:\n%s", n.port, log[max(0, len(log)-2000):])
		}
		n.observe() // a folder that was used before has nodes with identities of their own
	}
	if err := seed(d.nodes[0]); err != nil {
		return err
	}
	d.story.tell("Five nodes run, and %d clients write and read.", clients)
	for i := range clients {
		d.watch.Go(func() { newClient(i, d.nodes, &d.tally).run(d.ctx) })
	}
	d.watch.Go(func() {
		for looks := time.NewTicker(time.Second); d.ctx.Err() == nil; <-looks.C {
			for _, n := range d.nodes {
				n.observe()
			}
		}
	})
	return nil
}

// serve shows the console until the demo is to end.
func (d *demo) serve(port int, browser bool, dir string, out io.Writer) error {
	l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		return err
	}
	b := &backend{nodes: d.nodes}
	link := func() string { return fmt.Sprintf("http://%s/console/#once=%s", l.Addr(), b.link()) }
	b.used = func() { _, _ = fmt.Fprintln(out, "To open it once more: ", link()) } // the terminal may be gone
	mux := http.NewServeMux()
	mux.Handle("/console/", console.New(console.Options{
		Backend: b, Cookie: console.CookieFor(port), Mode: "demo", Extra: d.routes(), Now: time.Now,
	}))
	mux.Handle("GET /{$}", http.RedirectHandler("/console/", http.StatusSeeOther))
	s := &http.Server{Handler: mux, ReadTimeout: 10 * time.Second, MaxHeaderBytes: 16 << 10}
	failed := make(chan error, 1)
	go func() { failed <- s.Serve(l) }()
	defer func() { _ = s.Close() }() // browsers see it end
	first := link()
	if _, err := fmt.Fprintf(out, "\n  The console:  %s\n  A client:     redis-cli -p %d\n  Data, logs:   %s\n\nCtrl-C ends it all.\n", first, d.nodes[0].port, dir); err != nil {
		return err
	}
	if browser {
		openBrowser(first)
	}
	select {
	case <-d.ctx.Done():
		return nil
	case err := <-failed:
		return err
	}
}

// act does something to a node, and follows what comes of it.
func (d *demo) act(n *node, what string) error {
	was := n.condition()
	if err := n.do(what); err != nil {
		return err
	}
	d.tally.begin()
	switch what {
	case "kill":
		d.story.tell("%d was killed. The others take over what it did.", n.port)
	case "pause":
		d.story.tell("%d stands still: its connections are there, and it does not answer.", n.port)
	case "cut":
		d.story.tell("%d was cut off from the other nodes. Clients still reach it.", n.port)
		d.watch.Go(func() { d.writeBothSides(n) })
	case "back":
		d.story.tell("%d is back.", n.port)
		d.watch.Go(func() { d.watchReturn(n, was) })
	}
	return nil
}

// end ends the nodes, side by side.
func (d *demo) end(kept bool) {
	var ending sync.WaitGroup
	for _, n := range d.nodes {
		ending.Go(func() { n.end(kept) })
	}
	ending.Wait()
}

// The ports of a node that follow from that for clients.
var offsets = []int{0, 1000, 3000, 10_000, 11_000}

// freePorts is a port for the console that is free, with those of the nodes behind it; 0 when none was found.
func freePorts() int {
	for port := 7100; port < 7900; port += 10 {
		if free(port) && allFree(port+1, port+size) {
			return port
		}
	}
	return 0
}

func allFree(first, last int) bool {
	for port := first; port <= last; port++ {
		for _, offset := range offsets {
			if !free(port + offset) {
				return false
			}
		}
	}
	return true
}

func free(port int) bool {
	l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err == nil {
		err = l.Close()
	}
	return err == nil
}

// openBrowser opens a page where there is a desktop. It is a help, so nothing depends on it.
func openBrowser(link string) {
	opener := ""
	switch {
	case runtime.GOOS == "darwin":
		opener = "open"
	case os.Getenv("DISPLAY") != "" || os.Getenv("WAYLAND_DISPLAY") != "":
		opener = "xdg-open"
	default:
		return
	}
	if c := exec.Command(opener, link); c.Start() == nil {
		go func() { _ = c.Wait() }() // how it ended does not matter
	}
}
