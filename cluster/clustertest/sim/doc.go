// Package sim is a randomized simulation of Kindred's guarantees. It runs whole clusters under faults and workloads
// generated from a seed, and checks the resulting histories. It consists only of tests; start at simulate in
// run_test.go. DESIGN.md explains how it works and how to read a failure.
package sim
