// Package connection has the commands that concern a connection and not keys: HELLO, AUTH, CLIENT, ACL, QUORUM, WAIT,
// COMMAND, pub/sub and MONITOR. It also pushes to clients what they have asked to be told: messages, the lines of
// MONITOR, and the invalidations of CLIENT TRACKING.
//
// Users and their permissions are in package command, which checks every command against them.
package connection
