// Package testkit has the helpers that the tests of several packages share:
//
//   - real Redis and Valkey servers to compare with (redis.go);
//   - the cases of a Redis compatibility test suite (conformance.go);
//   - the seed and the length of randomized tests (seeds.go, soak.go);
//   - TLS certificates (certificate.go);
//   - checks of the documentation that is generated from code (pages.go).
package testkit
