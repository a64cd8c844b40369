// Package lua is Lua 5.1 as Redis has it: a compiler to instructions for registers, a machine that runs them, and the standard library
// without what reaches outside. Programs are compiled once and shared; a State is a world that they run in.
//
// What scripts can see is as in Redis: texts of errors, the order of pairs, # of tables with holes, how numbers are written, what
// table.sort compares. A State bounds its memory, its depth and its strings, and can be stopped from outside at any moment.
// DESIGN.md tells how, and why this is no library of others.
package lua
