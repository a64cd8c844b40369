// Package eval implements EVAL, FCALL, SCRIPT and FUNCTION: a node's script cache and function libraries, their sharing
// across the cluster, the running scripts and the debugger. Start with runScript in run.go.
//
// Package script is the Lua side of a script. A script's commands run in a transaction of package transaction, which
// provides the operations that scripts need on it.
package eval
