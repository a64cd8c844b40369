package main

import (
	"fmt"
	"strings"
	"testing"
)

// Small hashes and sets keep the order of Redis through a clean stop and a kill, and go on with it afterwards.
func TestOrderSurvivesRestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := serve(t, dir)
	c := n.client()
	values := map[string]string{"inline": "v", "in a tree": strings.Repeat("v", 60)}
	var fields []string
	add := func(field string) {
		fields = append(fields, field)
		for key, value := range values {
			c.want("1", "HSET", key, field, value)
		}
		c.want("1", "SADD", "words", field)
	}
	for i := range 60 {
		add(fmt.Sprint("f", i*37%61))
	}
	c.want("4", "SADD", "numbers", "30", "-2", "100", "4")
	for round, end := range []func(*node){(*node).stop, (*node).kill} {
		end(n)
		n = serve(t, dir)
		c = n.client()
		first := fields[0]
		for key, value := range values {
			c.want(fmt.Sprint(fields), "HKEYS", key)
			c.want("0", "HSET", key, fields[1], value) // keeps its position
			c.want("1", "HDEL", key, first)
		}
		c.want("1", "SREM", "words", first)
		fields = fields[1:]
		add(fmt.Sprint("a", round))
		add(first)
		for key := range values {
			c.want(fmt.Sprint(fields), "HKEYS", key)
		}
		c.want(fmt.Sprint(fields), "SMEMBERS", "words")
		c.want("[-2 4 30 100]", "SMEMBERS", "numbers")
	}
}
