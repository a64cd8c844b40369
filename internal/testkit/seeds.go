// Package testkit gives tests that try things at random their seed. It is the same in every run, so that what fails once fails again.
//
// KINDRED_SEED names another: a number, or "new" for a number that no run has had. Tests of a package that imports this draw from it with rapid, too.
package testkit

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"

	_ "pgregory.net/rapid" // has the flag that init sets
)

// Seed is what tests begin their random numbers with.
var Seed = choose(os.Getenv("KINDRED_SEED"))

func choose(wanted string) uint64 {
	switch wanted {
	case "":
		return 1
	case "new":
		return rand.Uint64() | 1 // rapid takes 0 for none
	}
	seed, err := strconv.ParseUint(wanted, 10, 64)
	if err != nil || seed == 0 {
		panic(fmt.Sprintf("KINDRED_SEED is %q: it may be a number from 1 on, or new", wanted))
	}
	return seed
}

func init() {
	if err := flag.Set("rapid.seed", strconv.FormatUint(Seed, 10)); err != nil {
		panic(err)
	}
}
