// Package redis assembles the table of all commands. Its tests compare what clients see with redis-server.
package redis
