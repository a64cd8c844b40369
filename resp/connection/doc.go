// Package connection implements the commands that act on a connection rather than on keys: HELLO, AUTH, CLIENT, ACL,
// QUORUM, WAIT, COMMAND, pub/sub and MONITOR. It also delivers pushes to clients: pub/sub messages, MONITOR lines and
// CLIENT TRACKING invalidations. Start with Specs in connection.go, and Sessions for the state kept between commands.
//
// Users and their permissions are in package command, which checks every command against them.
package connection
