package testkit

import "os"

// Soak is true under `make soak`, which sets KINDRED_SOAK. Randomized tests then run many more rounds.
var Soak = os.Getenv("KINDRED_SOAK") != ""
