package model

import (
	"fmt"
	"strings"
)

// Text formats a reply from a client library for Op.Reply. The reply is a number, a string, nil, an error, or a slice
// of these.
func Text(reply any) string {
	switch r := reply.(type) {
	case nil:
		return null
	case error:
		return errorPrefix + r.Error()
	case []byte:
		return string(r)
	case []any:
		var out []string
		for _, e := range r {
			out = append(out, Text(e))
		}
		return array(out...)
	default:
		return fmt.Sprint(r)
	}
}

// OutcomeOf classifies a reply. Only the cluster's own errors mean refused or in doubt; any other error is a reply that
// Redis gives too.
func OutcomeOf(reply string) Outcome {
	switch text, _ := strings.CutPrefix(reply, errorPrefix); {
	case strings.HasPrefix(text, "CLUSTERDOWN"), strings.HasPrefix(text, "MISCONF"):
		return Refused
	case strings.HasPrefix(text, "NOQUORUM"):
		return InDoubt
	default:
		return Answered
	}
}
