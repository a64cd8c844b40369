package testkit

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"

	_ "pgregory.net/rapid" // has the flag that init sets
)

// Seed seeds randomized tests. It is the same in every run, so that failures reproduce. KINDRED_SEED overrides it with
// a number, or with "new" for a random one. It also seeds rapid in every package that imports testkit.
var Seed = choose(os.Getenv("KINDRED_SEED"))

func choose(wanted string) uint64 {
	switch wanted {
	case "":
		return 1
	case "new":
		return rand.Uint64() | 1 // rapid treats 0 as unset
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
