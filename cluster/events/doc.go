// Package events defines the keyspace events of notify-keyspace-events, orders them ([Order]) and publishes them
// ([Announcer]).
//
// The coordinator of a command generates its events, so each is generated once. They are published after the command
// has taken effect, so a subscriber that then reads the key sees the change. Commands on a slot run in sequence but may
// be acknowledged out of order, so a command's events wait for those of the earlier commands on its slot.
package events
