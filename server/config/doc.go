// Package config defines a node's directives: their names and valid values, how they are read from a file, flags and
// CONFIG SET, and how they are written back.
//
// Everything derives from one table of [Directive] rows, which [Directives] lists. A row parses its words into a field
// of [Config] and formats that field. There are three kinds of rows: Kindred's own directives (own.go), Redis
// directives with the same meaning here (redis.go), and inert ones (inert_rows.go), which configure features of Redis
// and Valkey that Kindred does not have. Inert directives are validated, stored and readable, so that a redis.conf
// works unchanged. Those whose absence users would notice produce a warning.
//
// The life cycle of a configuration:
//
//  1. [Load] reads `[FILE] [--directive value …]` and reports all errors at once. Later lines override
//     earlier ones, and flags override the file.
//  2. [NewLive] takes the result. [Live.Config] returns an immutable snapshot from an atomic pointer; callers
//     read it once per unit of work.
//  3. [Live.Get], [Live.Set] and [Live.Rewrite] implement CONFIG GET, SET and REWRITE. Subscribers are
//     notified of changes.
//
// Passwords have the type [Secret], which prints as a placeholder. Warnings and errors never quote a secret value.
package config
