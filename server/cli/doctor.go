package cli

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"
)

// DoctorCommand is kindred doctor.
type DoctorCommand struct{ Server }

// doctorResult is the JSON output of kindred doctor.
type doctorResult struct {
	Server   string    `json:"server"`
	Nodes    int       `json:"nodes"`
	Checked  []string  `json:"checked"`
	Findings []finding `json:"findings"`
}

// Run checks all nodes and this machine, and fails with ExitNo if it finds a problem.
func (c *DoctorCommand) Run(out io.Writer) error {
	first, members, err := c.discover()
	if err != nil {
		return err
	}
	defer first.close()
	facts := checkup{nodes: make([]nodeFacts, len(members)), clock: clockSynchronized()}
	root := os.DirFS("/")
	facts.readHugePages(root)
	errs := c.queryEach(members, func(i int, node *client) error { return facts.nodes[i].query(node, root) })
	for i := range members {
		facts.nodes[i].member, facts.nodes[i].err = members[i], errs[i]
	}
	result := doctorResult{Server: c.Server.Server, Nodes: len(members), Findings: examine(&facts)}
	for _, check := range checks {
		result.Checked = append(result.Checked, check.name)
	}
	if result.Findings == nil {
		result.Findings = []finding{}
	}
	err = c.show(out, &result, result.write)
	if err == nil && len(result.Findings) > 0 {
		err = no(plural(len(result.Findings), "problem") + " found")
	}
	return err
}

func (a *doctorResult) write(out io.Writer) error {
	text := fmt.Sprintf("Checked %s and this machine: %s.\n", plural(a.Nodes, "node"), strings.Join(a.Checked, ", "))
	if len(a.Findings) == 0 {
		text += "No problems found.\n"
	}
	for _, f := range a.Findings {
		text += "\n" + f.Check
		if f.Node != "" {
			text += ", " + short(f.Node)
		}
		text += ": " + plain(f.What) + "\n    " + plain(f.Do) + "\n"
	}
	_, err := io.WriteString(out, text)
	return err
}

// query collects a node's state. For a node on this machine it also inspects the process.
func (p *nodeFacts) query(node *client, root fs.FS) (err error) {
	begun := time.Now()
	if p.info, err = node.info("server"); err != nil {
		return err
	}
	took := time.Since(begun)
	if at := p.number("server_time_usec"); at > 0 {
		p.ahead = time.UnixMicro(at).Sub(begun.Add(took / 2))
	}
	more, err := node.info("clients", "memory", "persistence", "stats", "kindred")
	if err != nil {
		return err
	}
	for name, value := range more {
		p.info[name] = value
	}
	if p.config, err = node.directives(); err != nil {
		return err
	}
	if p.hints, err = node.hints(); err != nil && !unknown(err) {
		return err
	}
	if p.info["region_name"] != "" {
		if p.regions, err = node.regions(); err != nil {
			return err
		}
	}
	p.readProcess(root)
	return nil
}

// readProcess inspects the node's process if it is local, that is, if its pid here runs the executable that INFO names.
func (p *nodeFacts) readProcess(root fs.FS) {
	folder := "proc/" + p.info["process_id"]
	program, err := fs.ReadLink(root, folder+"/exe")
	if err != nil || program != p.info["executable"] {
		return
	}
	for line := range strings.Lines(readText(root, folder+"/limits")) {
		if rest, ok := strings.CutPrefix(line, "Max open files"); ok {
			p.files, _ = strconv.Atoi(firstWord(rest)) // "unlimited" gives 0, which passes the check
		}
	}
	for line := range strings.Lines(readText(root, folder+"/status")) {
		if rest, ok := strings.CutPrefix(line, "VmSwap:"); ok {
			kilobytes, _ := strconv.ParseInt(firstWord(rest), 10, 64)
			p.swapped = kilobytes << 10
		}
	}
}

func firstWord(text string) string {
	for word := range strings.FieldsSeq(text) {
		return word
	}
	return ""
}

// readText is empty for a file that cannot be read, as on other systems.
func readText(root fs.FS, name string) string {
	text, _ := fs.ReadFile(root, name)
	return string(text)
}

func (c *checkup) readHugePages(root fs.FS) {
	const at = "sys/kernel/mm/transparent_hugepage/"
	chosen := func(name string) string {
		_, rest, _ := strings.Cut(readText(root, at+name), "[")
		word, _, _ := strings.Cut(rest, "]")
		return word
	}
	c.hugePages, c.defrag = chosen("enabled"), chosen("defrag")
	c.ptesNone, _ = strconv.Atoi(strings.TrimSpace(readText(root, at+"khugepaged/max_ptes_none")))
}
