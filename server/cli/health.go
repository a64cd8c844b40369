package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"syscall"
	"time"
)

// HealthCommand is kindred health. Without a server it asks the node that runs here, over HTTP, which needs no password: that is for containers.
type HealthCommand struct {
	URL    string `env:"KINDRED_HEALTH_URL" placeholder:"URL" help:"The node's /readyz or /healthz. Without it, that of the node which runs here."`
	Server string `short:"s" placeholder:"HOST:PORT" help:"Ask this node over its client port instead, and say what is missing. KINDRED_SERVER names one where no URL is given."`
	Watch  bool   `short:"w" help:"Wait until it is healthy."`
	All    bool   `help:"Healthy only when all members are up, so that any one may stop. Needs -p or -s."`
	Asking
}

// healthPause is how long a watched node is left alone between two questions.
const healthPause = 100 * time.Millisecond

// defaultHealthURL is asked where no node is found.
const defaultHealthURL = "http://127.0.0.1:9379/readyz"

// healthAnswer is its JSON. What only the client port tells is null when the HTTP port was asked.
type healthAnswer struct {
	Server             string `json:"server"`
	Healthy            bool   `json:"healthy"`
	Reason             string `json:"reason"`
	State              string `json:"state,omitempty"`
	Members            *int   `json:"members"`
	Alive              *int   `json:"alive"`
	SlotsWithoutQuorum *int   `json:"slots_without_quorum"`
}

// Run asks, and fails with ExitNo when the node does not serve every key.
func (c *HealthCommand) Run(out io.Writer) error {
	if c.URL == "" {
		c.Server = cmp.Or(c.Server, os.Getenv("KINDRED_SERVER"))
	}
	if c.Server != "" || c.Host != "" || c.Port != 0 {
		c.Server = address(c.Server, c.Host, c.Port)
	}
	if c.All && c.Server == "" {
		return errors.New("--all asks over the client port: name it with -p or -s")
	}
	answer, err := c.ask()
	for c.Watch && mayHeal(answer, err) {
		time.Sleep(healthPause)
		answer, err = c.ask()
	}
	if err != nil {
		return err
	}
	if err := c.show(out, answer, answer.write); err != nil || answer.Healthy {
		return err
	}
	return no("not healthy: " + plain(answer.Reason))
}

// mayHeal reports whether waiting may make an answer a good one. Of errors only a refused connection does, as of a node that starts.
func mayHeal(answer *healthAnswer, err error) bool {
	if err != nil {
		return errors.Is(err, syscall.ECONNREFUSED)
	}
	return !answer.Healthy
}

// ask asks the node that the flags name, or else that which runs here. It is looked for each time, as it may have started since.
func (c *HealthCommand) ask() (*healthAnswer, error) {
	asked := *c
	if asked.Server == "" && asked.URL == "" {
		asked.askRunning(running())
	}
	if asked.Server != "" {
		return asked.overRESP()
	}
	return asked.overHTTP()
}

// overHTTP takes any answer but 200 for a no.
func (c *HealthCommand) overHTTP() (*healthAnswer, error) {
	client := http.Client{Timeout: c.Timeout}
	answer, err := client.Get(c.URL)
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Body.Close() }() // only read
	text, err := io.ReadAll(io.LimitReader(answer.Body, 1<<10))
	if err != nil {
		return nil, err
	}
	return &healthAnswer{Server: c.URL, Healthy: answer.StatusCode == http.StatusOK, Reason: strings.TrimSpace(string(text))}, nil
}

// overRESP goes by what the node sees: its own state, and how many slots have too few primaries that it can reach.
func (c *HealthCommand) overRESP() (*healthAnswer, error) {
	node, err := c.connectTo(c.Server)
	if err != nil {
		return nil, err
	}
	defer node.close()
	info, err := node.info("kindred")
	if err != nil {
		return nil, err
	}
	if _, ok := info["slots_without_quorum"]; !ok {
		return nil, explain(c.Server, fmt.Errorf("INFO does not tell of slots without a quorum: is this Kindred, and new enough?"))
	}
	without, members, alive := number(info, "slots_without_quorum"), number(info, "members_known"), number(info, "members_alive")
	answer := &healthAnswer{
		Server: c.Server, State: info["node_state"], Members: &members, Alive: &alive, SlotsWithoutQuorum: &without,
		Reason: fmt.Sprintf("%d of %s reachable, %s without a quorum", alive, plural(members, "node"), plural(without, "slot")),
	}
	switch {
	case answer.State != "member":
		answer.Reason = "the node is " + answer.State + ", " + answer.Reason
	case info["restart_settling"] == "1":
		answer.Reason = "a node is taking its slots back after a restart, " + answer.Reason
	default:
		answer.Healthy = without == 0 && (!c.All || alive == members)
	}
	return answer, nil
}

func (a *healthAnswer) write(out io.Writer) error {
	_, err := fmt.Fprintln(out, plain(a.Reason))
	return err
}
