// Package script runs Redis scripts and functions. It knows nothing about commands: it passes them to a Host and
// converts the replies to Lua values. Start with engine.go.
//
// Source is compiled once, to a Script or a Library, which any number of runs share. An Engine pools Lua interpreters,
// and a Run has exclusive use of one. A run may be stopped from outside at any time and restarted from the beginning;
// nothing it leaves in its interpreter is visible to the next run.
package script
