// Package eval has the commands EVAL, FCALL, SCRIPT and FUNCTION: the scripts and libraries that a node knows and
// shares with the cluster, those that are running, and the debugger.
//
// Package script is the Lua side of a script. Its commands run in a transaction of package transaction, whose
// script.go has what a script can do to that.
package eval
