// Package replication carries out what a Redis has done: units of package files, in the order of each key, and side by side over keys.
//
// Units on keys of one slot go to the lane of that slot. Those on several slots, and commands on no key, wait for all before them, and all behind
// them wait.
//
// # Once
//
// What has been read of a stream may be read again, after a cut or at another node. SET and its kin may run again, since all that follows them does,
// too. What builds on a value, as INCR and RPUSH, takes effect together with a mark: a key of a hidden database that says how far the stream had come for a slot.
// What a mark covers is left out.
//
// # Expiry
//
// A stream may renew a key whose deadline has passed by the time the renewal is applied. So the commands of Inner see
// every key and field, and store deadlines that have passed; the stream says when something is removed. Clients do not
// see what has expired. The caller pauses the background removal of expired keys while a stream is applied.
package replication
