// Package subscription knows which subscribers want which messages.
//
// A Table has subscribers and their topics: channels by name, patterns that channels match, and sharded channels, which are a name space of their own.
// Looking up the subscribers of a message costs one look at a map, and another for each length that the beginnings of patterns have up to their first
// wildcard. So a hundred thousand channels cost a publisher as much as one, and ten thousand patterns with different beginnings hardly more.
//
// The package holds no lock, does no I/O and knows no time.
package subscription
