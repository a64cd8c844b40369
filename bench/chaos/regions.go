//go:build linux

package main

import (
	"errors"
	"fmt"
	"math"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"
)

// The measurement of regions: three linked clusters of three nodes, each in a namespace, and an unlinked one to compare
// with.

const (
	unlinked    = 3 // the index of the cluster that is no region
	regionNodes = 3
	regionPort  = 7001
	rounds      = 31 // the p99 of one round varies severalfold
	lagRounds   = 8
	// restBetween lets the checkpoints and scans of one load end before the next.
	restBetween = 3 * time.Second
)

// oneWayDelay returns the delay between two regions.
func oneWayDelay(a, b int) time.Duration {
	return [...]time.Duration{1: 30, 150, 80}[a+b] * time.Millisecond
}

// regions is a running measurement.
type regions struct {
	net       *network
	processes [][]*exec.Cmd // by cluster
	rate      int           // writes per second
	period    time.Duration // of one measurement
}

func measureRegions(binary, folder string, rate int, duration time.Duration) (err error) {
	r := &regions{rate: rate, period: duration / (4 * rounds)}
	least := (3*rounds + lagRounds) * (r.period + restBetween)
	fmt.Printf("with the rests between loads, this takes more than %s\n", least.Round(time.Second))
	if r.net, err = newNetwork(); err != nil {
		return err
	}
	for i := 0; err == nil && i <= unlinked; i++ {
		err = r.start(binary, folder, i)
	}
	for _, step := range []func() error{r.link, r.measure, r.destroy} {
		if err == nil {
			err = step()
		}
	}
	return err
}

func (r *regions) start(binary, folder string, cluster int) error {
	if err := r.net.add(cluster); err != nil {
		return err
	}
	r.processes = append(r.processes, nil)
	for port := regionPort; port < regionPort+regionNodes; port++ {
		args := []string{
			"nsenter", "--net=" + netnsPath(cluster), binary, "serve", "--bind", address(cluster),
			"--port", fmt.Sprint(port), "--dir", filepath.Join(folder, fmt.Sprint(cluster, "-", port)),
			"--protected-mode", "no", "--secret", fmt.Sprint(folder, cluster), "--region", fmt.Sprint(cluster),
			"--region-secret", strings.Repeat(folder, 2), "--join", fmt.Sprint(address(cluster), ":", regionPort),
		}
		cmd := exec.Command(args[0], args[1:]...)
		if err := cmd.Start(); err != nil {
			return err
		}
		r.processes[cluster] = append(r.processes[cluster], cmd)
	}
	return awaitInfo(cluster, "members_alive:3", "node_state:member", "ring_changing:0")
}

func dialRegion(cluster, node int) (redis.Conn, error) {
	return redis.Dial("tcp", fmt.Sprint(address(cluster), ":", regionPort+node%regionNodes),
		redis.DialReadTimeout(2*time.Minute))
}

func callRegion(cluster, node int, command string, args ...any) (any, error) {
	c, err := dialRegion(cluster, node)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Do(command, args...)
}

// awaitInfo waits until the INFO of every node of a cluster has some lines.
func awaitInfo(cluster int, lines ...string) (err error) {
	for node := 0; err == nil && node < regionNodes; node++ {
		err = awaitNode(cluster, node, lines...)
	}
	return err
}

func awaitNode(namespace, node int, lines ...string) error {
	for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		info, err := redis.String(callRegion(namespace, node, "INFO", "kindred"))
		if !slices.ContainsFunc(lines, func(line string) bool { return !strings.Contains(info, line) }) {
			return nil
		}
		if time.Since(began) > 2*time.Minute {
			return errors.Join(fmt.Errorf("%s does not reach %q", address(namespace), lines), err)
		}
	}
}

func (r *regions) link() error {
	for from := range unlinked {
		for to := range unlinked {
			if from != to {
				r.net.relay.set(address(from)+" "+address(to), shape{delay: oneWayDelay(from, to)})
			}
		}
		// The default of Linux, whatever this machine's is.
		cubic := fmt.Sprintf("-n n%d route change default via 10.77.%d.1 congctl cubic", from, from)
		if err := errors.Join(r.net.slow(from, unplugged), ip(cubic)); err != nil {
			return err
		}
	}
	for i := 1; i < unlinked; i++ {
		if _, err := callRegion(0, 0, "REGION", "ADD", fmt.Sprint(address(i), ":", regionPort+12000)); err != nil {
			return err
		}
		if err := awaitInfo(i, "region_state:linked"); err != nil {
			return err
		}
	}
	return nil
}

// catchUp waits until the other regions have the writes of the first.
func catchUp() error {
	token, err := callRegion(0, 0, "SESSION", "TOKEN")
	for i := 1; err == nil && i < unlinked; i++ {
		_, err = callRegion(i, 0, "SESSION", "WAIT", token, 60_000)
	}
	return err
}

func (r *regions) measure() error {
	if _, err := r.write(0); err != nil { // the first scans and the slow start of TCP end meanwhile
		return err
	}
	var alone, linked, cut []time.Duration
	var lags [unlinked][]time.Duration
	lowest := math.Inf(1)
	load := func(cluster int, p99s *[]time.Duration) error {
		time.Sleep(restBetween)
		began := time.Now()
		latencies, err := r.write(cluster)
		lowest = min(lowest, float64(len(latencies))/time.Since(began).Seconds())
		*p99s = append(*p99s, quantile(latencies, 0.99))
		return err
	}
	for range lagRounds {
		probed := make(chan error)
		go func() { probed <- r.probeLag(&lags) }()
		if err := errors.Join(load(0, new([]time.Duration)), <-probed); err != nil {
			return err
		}
	}
	// The other regions stand for other machines, so they must not take CPU time from the first.
	for _, cmd := range slices.Concat(r.processes[1:unlinked]...) {
		if err := command("chrt", "--all-tasks", "--idle", "--pid", "0", fmt.Sprint(cmd.Process.Pid)); err != nil {
			return err
		}
	}
	for range rounds {
		err := errors.Join(catchUp(), load(unlinked, &alone), load(0, &linked),
			r.net.cut(0, 2), r.net.cut(2, 0), r.net.cut(1, 2), r.net.cut(2, 1), load(0, &cut), r.net.heal())
		if err != nil {
			return err
		}
	}
	fmt.Printf("writes per second: at least %.0f\n", lowest)
	for i, p99s := range [][]time.Duration{alone, linked, cut} {
		var ratios []float64
		for round, p99 := range p99s {
			ratios = append(ratios, float64(p99)/float64(alone[round]))
		}
		slices.Sort(ratios)
		fmt.Printf("local p99, %s: %s, %.2f of unlinked; rounds: %v\n", []string{"unlinked", "linked", "cut"}[i],
			quantile(p99s, 0.5), ratios[rounds/2], p99s)
	}
	for i := 1; i < unlinked; i++ {
		fmt.Printf("lag over %s: median %s, p99 %s\n",
			oneWayDelay(0, i), quantile(lags[i], 0.5), quantile(lags[i], 0.99))
	}
	status, err := statusOf(1)
	if err != nil {
		return err
	}
	fmt.Printf("bytes on the link: %.2f of the changes\n", float64(status.Link.Wire)/float64(status.Link.Writes))
	return nil
}

type regionStatus struct {
	AtRisk int64     `redis:"at-risk-ms"`
	Link   firstLink `redis:"links"`
}

type firstLink struct {
	Writes int64 `redis:"write-bytes"`
	Wire   int64 `redis:"link-bytes"`
}

// RedisScan implements redis.Scanner.
func (l *firstLink) RedisScan(links any) error { return redis.ScanStruct(links.([]any)[0].([]any), l) }

func statusOf(cluster int) (s regionStatus, err error) {
	fields, err := redis.Values(callRegion(cluster, 0, "REGION", "STATUS"))
	if err == nil {
		err = redis.ScanStruct(fields, &s)
	}
	return s, err
}

// destroy ends the first region under load, and checks what the others have kept.
func (r *regions) destroy() error {
	if err := catchUp(); err != nil {
		return err
	}
	var plain, confirmed []time.Time
	var writers sync.WaitGroup
	writers.Go(func() { plain = countUntilDown("plain", 1) })
	writers.Go(func() { confirmed = countUntilDown("confirmed", 2) })
	time.Sleep(r.period)
	asked := time.Now()
	status, err := statusOf(0)
	r.net.relay.set(address(0)+" "+address(1), unplugged)
	r.net.relay.set(address(0)+" "+address(2), unplugged)
	for _, cmd := range r.processes[0] {
		err = errors.Join(err, cmd.Process.Kill())
	}
	writers.Wait()
	if _, failed := callRegion(1, 0, "REGION", "REMOVE", "0", "FORCE"); err != nil || failed != nil {
		return errors.Join(err, failed)
	}
	safe := slices.IndexFunc(plain, asked.Add(-time.Duration(status.AtRisk)*time.Millisecond).Before)
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(time.Second) {
		near, _ := redis.Ints(callRegion(1, 0, "MGET", "plain", "confirmed"))
		far, _ := redis.Ints(callRegion(2, 0, "MGET", "plain", "confirmed"))
		if len(far) == 2 && slices.Equal(near, far) && far[0] >= safe && far[1] >= max(1, len(confirmed)) {
			fmt.Printf("destroyed with %d ms at risk: %d of %d plain writes are left, of which %d were reported safe, "+
				"and all %d with REGIONS 2\n", status.AtRisk, far[0], len(plain), safe, len(confirmed))
			return nil
		}
	}
	return errors.New("the remaining regions differ, or lack writes that were confirmed or reported safe")
}
