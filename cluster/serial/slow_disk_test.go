package serial

import (
	"testing"
	"time"
)

func TestOnlyARequestThatStillWaitsIsExtended(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct{ deadline, want time.Time }{
		"waiting": {now.Add(time.Hour), now.Add(2 * time.Hour)},
		"expired": {now.Add(-time.Second), now.Add(-time.Second)},
		"refused": {},
	} {
		p := pending{arrived: now, deadline: c.deadline}
		if p.extendDeadline(2 * time.Hour); !p.deadline.Equal(c.want) {
			t.Errorf("%s: the deadline is %v, want %v", name, p.deadline, c.want)
		}
	}
}
