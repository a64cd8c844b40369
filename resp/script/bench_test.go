package script

import (
	"strings"
	"testing"
)

// fixedHost replies to all commands with one value.
type fixedHost struct{ reply []byte }

func (h fixedHost) Call([][]byte, uint8) []byte { return h.reply }

func (h fixedHost) Held() int { return 0 }

func (h fixedHost) MayCall([][]byte) (may bool, failure string) { return true, "" }

func (h fixedHost) Log(int, string) {}

// BenchmarkEval measures scripts without their commands.
func BenchmarkEval(b *testing.B) {
	for _, c := range []struct{ name, text string }{
		{"nothing", `return 1`},
		{"compare", `if redis.call("get",KEYS[1])==ARGV[1] then redis.call("set",KEYS[1],ARGV[2]) return ` +
			`redis.call("expire",KEYS[1],ARGV[3]) else return 0 end`},
		{"queue", `local id = redis.call("incr", KEYS[1])
			local job = KEYS[2] .. ":" .. id
			redis.call("hset", job, "name", ARGV[1], "data", ARGV[2],
				"opts", cjson.encode({attempts = 3}), "timestamp", ARGV[3])
			if redis.call("hget", KEYS[3], "paused") then redis.call("lpush", KEYS[4], id)
			else redis.call("lpush", KEYS[5], id) end
			for _, field in ipairs({"a", "b", "c"}) do redis.call("hincrby", KEYS[6], field, 1) end
			redis.call("zadd", KEYS[2], 1, id) redis.call("xadd", KEYS[1], "*", "event", "added", "job", id)
			return id`},
		{"loop", `local s=0 for i=1,1000 do s=s+i%7 end return s`},
		{"json", `return #cjson.encode(cjson.decode(ARGV[4]))`},
	} {
		b.Run(c.name, func(b *testing.B) {
			s, err := Compile(c.text)
			if err != nil {
				b.Fatal(err)
			}
			args := func(words string) (list [][]byte) {
				for w := range strings.FieldsSeq(words) {
					list = append(list, []byte(w))
				}
				return list
			}
			call := &Call{
				Keys: args("key jobs meta paused wait counts"), Proto: 2, Host: fixedHost{[]byte("$5\r\nvalue\r\n")},
				Args: args(
					`value other 10 {"id":1,"name":"x","opts":{"attempts":3,"delay":1000},"list":[1,2,3,"four"]}`),
			}
			engine := NewEngine(64 << 20)
			var out []byte
			b.ReportAllocs()
			for b.Loop() {
				run := engine.Start()
				out = run.Eval(s, call, out[:0])
				run.Close()
			}
			if out[0] == '-' {
				b.Fatalf("%s", out)
			}
		})
	}
}
