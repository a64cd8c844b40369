package main

import "testing"

func TestBGREWRITEAOFFreesDiskSpace(t *testing.T) {
	t.Parallel()
	c := serve(t, t.TempDir()).client()
	rewrite := func() {
		c.want("Background append only file rewriting started", "BGREWRITEAOF")
		await(t, "the compaction ends", func() bool { return c.field("aof_rewrite_in_progress") == "0" })
	}
	c.want("2000", "EVAL", `for i = 1, 2000 do
		local v = {}
		for j = 1, 50 do v[j] = redis.sha1hex(i .. '.' .. j) end
		redis.call('rpush', KEYS[1], table.concat(v))
	end return redis.call('llen', KEYS[1])`, "1", "queue")
	rewrite()
	c.do("LPOP", "queue", "1000")
	rewrite()
	await(t, "half of 4 MB is free", func() bool { return c.info("aof_current_size") < 2_500_000 })
	c.want("1000", "LLEN", "queue")
	if n, status := c.info("aof_rewrites"), c.field("aof_last_bgrewrite_status"); n != 2 || status != "ok" {
		t.Errorf("%d compactions, the last %s", n, status)
	}
}
