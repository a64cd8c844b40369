package transport_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

func TestWaitingCallsAreNoLatency(t *testing.T) {
	for waits, want := range map[bool]time.Duration{false: time.Second, true: 0} {
		synctest.Test(t, func(t *testing.T) {
			a, _ := connected(t, memnet.New(), func(o *transport.Options) {
				o.Waits = func(uint8) bool { return waits }
			}, func(o *transport.Options) {
				o.Handler = handlerFunc(func(_ string, batch []*transport.Request) {
					r := batch[0]
					time.AfterFunc(time.Second, func() { r.Respond(0) })
				})
			})
			if r := a.request("b", nil, time.Minute); r.Err != nil || a.Latency("b") != want {
				t.Errorf("with Waits %t: latency %s, %v", waits, a.Latency("b"), r.Err)
			}
		})
	}
}
