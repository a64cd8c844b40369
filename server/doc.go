// Package server runs a Kindred node: it opens the store and the listeners, wires the components together, and serves
// health checks, metrics and the console over HTTP.
//
// Start reading at Start (node.go), which builds a node from a configuration and its Seams. Run (run.go) adds what a
// process needs: logging, signals, systemd notifications and package heap. Shutdown is in stop.go.
package server
