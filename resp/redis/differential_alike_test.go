package redis

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/kindredkv/kindred/resp/data"
)

// alike compares replies, ignoring order and clocks. skew is the maximum time between a command's runs on the two
// servers.
func alike(name string, theirs, ours any, skew time.Duration) bool {
	switch strings.ToLower(name) {
	case "keys":
		return reflect.DeepEqual(sorted(theirs), sorted(ours))
	case "scan":
		a, ok := theirs.([]any)
		b, also := ours.([]any)
		return ok && also && reflect.DeepEqual(sorted(a[1]), sorted(b[1])) || !ok && reflect.DeepEqual(theirs, ours)
	case "hkeys", "hvals", "smembers", "sunion", "sinter", "sdiff":
		return reflect.DeepEqual(sorted(theirs), sorted(ours))
	case "hgetall":
		return reflect.DeepEqual(paired(theirs), paired(ours))
	case "hscan", "sscan", "zscan":
		a, ok := theirs.([]any)
		b, also := ours.([]any)
		if !ok || !also {
			return reflect.DeepEqual(theirs, ours)
		}
		pair := sorted
		if !strings.EqualFold(name, "sscan") {
			pair = paired
		}
		return reflect.DeepEqual(pair(a[1]), pair(b[1]))
	case "sort", "sort_ro":
		// Redis 7.0 looks at an errno that an earlier command may have left.
		return reflect.DeepEqual(theirs, ours) || theirs == replyError(data.ErrNotSortable)
	case "object":
		// Redis reports an encoding that depends on how the string was created; Kindred derives it from the value.
		return reflect.DeepEqual(theirs, ours) || isText(theirs) && isText(ours)
	case "randomkey", "spop", "srandmember", "hrandfield", "zrandmember":
		return shape(theirs) == shape(ours)
	case "ttl", "expiretime":
		return near(theirs, ours, 1+2*int64(skew.Seconds()+1))
	case "pttl", "pexpiretime":
		return near(theirs, ours, 2*skew.Milliseconds()+2)
	case "httl", "hexpiretime":
		return nearAll(theirs, ours, 1+2*int64(skew.Seconds()+1))
	case "hpttl", "hpexpiretime":
		return nearAll(theirs, ours, 2*skew.Milliseconds()+2)
	case "xread", "xreadgroup":
		// Redis 7.0 has another text.
		return reflect.DeepEqual(theirs, ours) || unbalanced(theirs) && unbalanced(ours)
	case "xpending", "xinfo", "xadd":
		return reflect.DeepEqual(withoutClocks(theirs), withoutClocks(ours))
	default:
		return reflect.DeepEqual(theirs, ours)
	}
}

// paired sorts a list of names and values by name.
func paired(v any) any {
	list, ok := v.([]any)
	if !ok || len(list)%2 != 0 {
		return v
	}
	pairs := make([]any, 0, len(list)/2)
	for i := 0; i < len(list); i += 2 {
		pairs = append(pairs, list[i:i+2])
	}
	return sorted(pairs)
}

// shape returns the comparable part of a random reply: its type and length, or the error.
func shape(v any) string {
	switch v := v.(type) {
	case []any:
		out := fmt.Sprint("list of ", len(v))
		for _, e := range v {
			if _, nested := e.([]any); nested {
				out += " " + shape(e)
			}
		}
		return out
	case replySet:
		return fmt.Sprint("set of ", len(v))
	case string:
		return "string"
	default:
		return fmt.Sprintf("%T %v", v, v)
	}
}

// near compares times that two processes took from the clock.
func near(theirs, ours any, within int64) bool {
	a, ok := theirs.(int64)
	b, also := ours.(int64)
	if !ok || !also || a < 0 || b < 0 {
		return reflect.DeepEqual(theirs, ours)
	}
	return max(a-b, b-a) <= within
}

func isText(encoding any) bool { return encoding == "int" || encoding == "embstr" || encoding == "raw" }

func unbalanced(v any) bool {
	err, ok := v.(replyError)
	return ok && strings.HasPrefix(string(err), "ERR Unbalanced ")
}
