package main

import (
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// tlsRows are SET and GET over TLS, with and without pipelining.
var tlsRows = []load{
	{test: "set", pipeline: 1, requests: 200_000, clients: 50},
	{test: "get", pipeline: 1, requests: 200_000, clients: 50},
	{test: "set", pipeline: 16, requests: 1_000_000, clients: 50},
	{test: "get", pipeline: 16, requests: 1_000_000, clients: 50},
}

// measureTLS prints the TLS throughput of one node and of Redis.
func (f *fleet) measureTLS(w io.Writer) error {
	certificate, key := filepath.Join(f.dir, "cert.pem"), filepath.Join(f.dir, "key.pem")
	made, err := exec.Command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
		"-nodes", "-days", "2",
		"-subj", "/CN=127.0.0.1", "-addext", "subjectAltName=IP:127.0.0.1",
		"-keyout", key, "-out", certificate).CombinedOutput()
	if err != nil {
		return fmt.Errorf("openssl: %w\n%s", err, made)
	}
	more := func(port int) []string {
		return []string{
			"--tls-port", strconv.Itoa(port + 1), "--tls-cert-file", certificate, "--tls-key-file", key,
			"--tls-ca-cert-file", certificate, "--tls-auth-clients", "no",
		}
	}
	kindred, err := f.startNode(f.settings.kindred, f.base+10, more(f.base+10)...)
	if err != nil {
		return err
	}
	redis, err := f.startServer(f.servers[0], f.base, more(f.base)...)
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "| over TLS | kindred /s | %s /s | ratio |\n|---|--:|--:|--:|\n", redis.name)
	for _, l := range tlsRows {
		if f.short {
			l.requests /= 50
		}
		l.options = []string{"--tls", "--cacert", certificate}
		var rates [2][]float64
		var ratios []float64
		for range f.repeats {
			var got [2]outcome
			var failed [2]error
			for i, s := range []*system{kindred, redis} {
				if err := awaitIdle([]*system{kindred, redis}); err != nil {
					return err
				}
				got[i], failed[i] = l.run(s, s.port+1, false)
				rates[i] = append(rates[i], got[i].rate)
			}
			if err := errors.Join(failed[:]...); err != nil {
				return err
			}
			ratios = append(ratios, got[0].rate/got[1].rate)
		}
		fmt.Fprintf(w, "| %s P%d | %.0f | %.0f | %.2f |\n",
			strings.ToUpper(l.test), l.pipeline, median(rates[0]), median(rates[1]), median(ratios))
	}
	return nil
}
