package testkit

import "os"

// Soak is true under `make soak`, which sets KINDRED_SOAK. Randomized tests then run many more rounds.
var Soak = os.Getenv("KINDRED_SOAK") != ""

// Rounds returns the length of a randomized test: long with Soak, and otherwise short.
func Rounds(short, long int) int {
	if Soak {
		return long
	}
	return short
}
