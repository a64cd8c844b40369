package acl

import (
	"errors"
	"strings"
)

// errorText is an error with Redis's wording, which is why it is capitalized.
type errorText string

func (f errorText) Error() string { return string(f) }

// Errors in rules.
const (
	ErrUnknown errorText = "Unknown command or category name in ACL"
	ErrSyntax  errorText = "Syntax error"
	ErrAllKeys errorText = "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does " +
		"not have any effect. Try 'resetkeys' to start with an empty list of patterns"
	ErrAllChannels errorText = "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and " +
		"does not have any effect. Try 'resetchannels' to start with an empty list of channels"
	ErrNoPassword errorText = "The password you are trying to remove from the user does not exist"
	ErrHash       errorText = "The password hash must be exactly 64 characters and contain only lowercase " +
		"hexadecimal characters"
	ErrFirstArg  errorText = "Allowing first-arg of a subcommand is not supported"
	ErrDatabases errorText = "Permissions per database (db=, resetdbs) are not supported"
	ErrRoles     errorText = "Roles are not supported: give each user the rules of its roles"
	// ErrName reports an invalid user name.
	ErrName errorText = "Usernames can't contain spaces or null characters"
)

// RuleError identifies the rule that caused an error.
type RuleError struct {
	Rule string
	Err  error
}

func (e *RuleError) Error() string {
	return "Error in ACL SETUSER modifier '" + e.Rule + "': " + e.Err.Error()
}

func (e *RuleError) Unwrap() error { return e.Err }

// Loggable returns an error from Apply in a form that is safe to log: without the rule, if that may be a password.
func Loggable(err error) error {
	var of *RuleError
	if errors.As(err, &of) && !strings.ContainsRune("+-~%&(", rune((of.Rule + " ")[0])) {
		return of.Err
	}
	return err
}

// ParenthesisError reports a selector without a closing parenthesis.
type ParenthesisError struct{ From string }

func (e *ParenthesisError) Error() string {
	return "Unmatched parenthesis in acl selector starting at '" + e.From + "'."
}
