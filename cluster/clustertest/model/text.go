package model

import (
	"fmt"
	"strings"
)

// Text is a reply as a Step has it: of what a client library gives, a number, a string, nil, an error, or a slice of these.
func Text(reply any) string {
	switch r := reply.(type) {
	case nil:
		return null
	case error:
		return errorMark + r.Error()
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

// Judged is the outcome of a command that was answered with an error, and whether that is an answer of the cluster itself. Any other error is
// an answer that Redis gives too.
func Judged(reply string) Outcome {
	switch text, _ := strings.CutPrefix(reply, errorMark); {
	case strings.HasPrefix(text, "CLUSTERDOWN"), strings.HasPrefix(text, "MISCONF"):
		return Refused
	case strings.HasPrefix(text, "NOQUORUM"):
		return Doubtful
	default:
		return Answered
	}
}
