package demo

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

// contendForLock shows a serial key beside an ordinary one while n is cut off: only the majority gets the lock, but
// both sides add to the cart.
func (d *demo) contendForLock(n *node) {
	other := d.other(n)
	if other == nil || !d.awaitIsolation(n) {
		return
	}
	order := time.Now().UnixMilli() % 100_000
	lock, cart := fmt.Sprint("lock:order:", order), fmt.Sprint("cart:", order)
	try := func(at *node, command string, args ...any) bool {
		done := await(d.ctx, func() bool {
			_, err := at.call(callTimeout, command, args...)
			return err == nil || n.condition() != cutOff
		})
		return done && n.condition() == cutOff
	}
	if taken := try(other, "SET", lock, other.port, "NX"); !taken {
		return
	}
	if _, err := n.call(callTimeout, "QUORUM", "W", 1, "--", "SET", lock, n.port, "NX"); err != nil {
		d.log.add("%d holds %s, a serial key. %d was refused the lock: %v.", other.port, lock, n.port, err)
	}
	added := try(other, "SADD", cart, "tea") && try(n, "QUORUM", "R", 1, "W", 1, "--", "SADD", cart, "milk")
	if !added {
		return
	}
	d.log.add("The cart stays writable: %d has added tea to %s, and %d milk.", other.port, cart, n.port)
	for n.condition() == cutOff && d.ctx.Err() == nil {
		await(d.ctx, func() bool { return n.condition() != cutOff })
	}
	d.showLockAndCart(n, lock, cart)
}

// showLockAndCart logs what a node reads once it has rejoined.
func (d *demo) showLockAndCart(n *node, lock, cart string) {
	await(d.ctx, func() bool {
		holder, _ := redis.String(n.call(callTimeout, "GET", lock))
		items, _ := redis.Strings(n.call(callTimeout, "SMEMBERS", cart))
		if holder == "" || len(items) < 2 {
			return false
		}
		slices.Sort(items)
		d.log.add("%s still holds the lock, and the cart has %s.", holder, strings.Join(items, " and "))
		return true
	})
}
