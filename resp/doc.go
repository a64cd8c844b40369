// Package resp is the Redis serialization protocol: [Parser] reads commands, and [Writer] encodes replies in RESP2 and
// RESP3. It does no I/O. Package frontend serves connections with it, and package command runs the commands.
package resp
