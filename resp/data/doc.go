// Package data implements the commands on strings, hashes, lists, sets, sorted sets and streams, and on keys of any
// type.
//
// A command on keys of one slot is a function of a command.Call. It runs on the slot's coordinator, inside an
// engine.Access, and depends only on the transaction and its arguments. The file of a type, such as hash.go, declares
// the specs of its commands, and the files with the same prefix implement them. notes_rules.go derives keyspace
// notifications, and effect.go the commands that replicate a change to a Redis.
//
// A function that takes a call or request and returns ok has written the error reply if ok is false. A parser that
// returns a failure string returns the error reply's text, or "" on success.
package data
