// Package acl implements Redis's access control lists as pure functions on values, without I/O. Start reading at
// user.go, then check.go.
//
// A [User] has passwords and selectors. The first selector holds the user's root rules, and the others the rules given
// in parentheses. A command is allowed if a single selector allows the command, all its keys and all its channels.
//
// Users are immutable. [Commands.Apply] derives a new user from a list of rules, as ACL SETUSER does. [User.Text]
// returns rules that recreate the user, so users can be stored and replicated as text.
package acl
