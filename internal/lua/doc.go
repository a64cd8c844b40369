// Package lua implements Lua 5.1 as embedded in Redis: a compiler to register-based bytecode, a virtual machine, and
// the standard library without access to the host system. Programs are compiled once and shared; a State is an
// interpreter that runs them. Start with state.go and machine.go.
//
// Behavior visible to scripts matches Redis: error messages, the order of pairs, # on tables with holes, number
// formatting and the comparisons of table.sort. A State limits memory, call depth and string length, and can be stopped
// from another goroutine at any time. DESIGN.md explains how, and why no existing library is used.
package lua
