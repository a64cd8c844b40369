return 1
return 3.99
return -0.5
return 1e300
return 1/0
return 0/0
return "text"
return true
return false
return nil
return
return {1,2,3}
return {1,nil,3}
return {1,2.5,"x",true,false}
return {}
return {{},{{}},1}
return {ok="fine"}
return {ok="a\r\nb"}
return {err="MY error"}
return {err="short"}
return {err="ERR with\nbreak"}
return {ok=1}
return {err=1}
return {err=12,1,2}
return {double=3.5}
return {double="3.5"}
return {big_number="12345678901234567890"}
return {big_number=12}
return {verbatim_string={string="text",format="txt"}}
return {verbatim_string={string="text"}}
return {map={a=1}}
return {map={a=1,b={2,3}}}
return {set={a=true}}
return {1,{2,{3,{err="x"}}}}
return {1,2,map={a=1}}
return redis.error_reply("x")
return redis.error_reply("MY x")
return redis.error_reply("-MY x")
return redis.error_reply("")
return redis.error_reply()
return redis.error_reply(1)
return redis.status_reply("x")
return redis.status_reply()
return redis.status_reply({})
return redis.sha1hex("")
return redis.sha1hex("abc")
return redis.sha1hex(12)
return redis.sha1hex()
return redis.replicate_commands()
return redis.breakpoint()
return redis.debug("x")
return redis.set_repl(redis.REPL_ALL)
return redis.set_repl(9)
return {redis.REPL_ALL,redis.REPL_AOF,redis.REPL_SLAVE,redis.REPL_REPLICA,redis.REPL_NONE}
return {redis.LOG_DEBUG,redis.LOG_VERBOSE,redis.LOG_NOTICE,redis.LOG_WARNING}
return redis.log(redis.LOG_WARNING)
return redis.log("x","y")
return redis.log(9,"y")
return redis.log(redis.LOG_DEBUG,"quiet")
return redis.setresp(4)
return redis.setresp()
return redis.setresp(2)
return redis.nothing
return redis.call()
return redis.pcall()
return redis.call({})
return redis.call("get",true)
return redis.call("set","{k}s","value")
return redis.call("get","{k}s")
return redis.call("get","{k}none")
return redis.call("lpush","{k}l","a","b","c")
return redis.call("lrange","{k}l",0,-1)
return redis.call("get","{k}l")
return redis.pcall("get","{k}l")
return redis.pcall("get","{k}l").err
return {redis.pcall("get","{k}l"),1}
local ok,e=pcall(redis.call,"get","{k}l") return {type(e),tostring(ok),e}
local e=redis.pcall("get","{k}l") local s="" for k,v in pairs(e) do s=s..k..tostring(v) end return s
return redis.call("hset","{k}h","a",1,"b",2.5)
return redis.call("hgetall","{k}h")
redis.setresp(3) return redis.call("hgetall","{k}h")
redis.setresp(3) local r=redis.call("hgetall","{k}h") return r.map.b
redis.setresp(3) return redis.call("get","{k}none")
redis.setresp(3) return type(redis.call("get","{k}none"))
redis.setresp(3) return true
redis.setresp(3) return {true,false}
redis.setresp(3) redis.call("zadd","{k}z",1.5,"a") return redis.call("zscore","{k}z","a")
redis.setresp(3) return redis.call("zscore","{k}z","a").double
redis.setresp(3) redis.call("sadd","{k}set","a") return redis.call("smembers","{k}set")
redis.setresp(3) return redis.call("smembers","{k}set").set.a
return redis.call("zrange","{k}z",0,-1,"withscores")
return type(redis.call("ping"))
return redis.call("ping").ok
return redis.call("type","{k}l")
return redis.call("incr","{k}n")+1
return redis.call("incrby","{k}n",10)
return redis.call("set","{k}n",7) and redis.call("get","{k}n")
redis.call("set","{k}f",-12.75) return redis.call("get","{k}f")
redis.call("set","{k}f",123456789012) return redis.call("get","{k}f")
return #KEYS
return {#KEYS,KEYS[1],KEYS[2],ARGV[1],#ARGV}
KEYS[1]="other" return KEYS[1]
KEYS[#KEYS+1]="more" return #KEYS
KEYS={}
ARGV=nil
foo=1
return foo
local function f() return foo end return f()
function foo() end
_G.foo=1
_G["foo"]=1
rawset(_G,"foo",1)
rawset(string,"foo",1)
string.rep=nil
redis.call=nil
cjson.encode=nil
table.insert(string,1)
setmetatable(_G,{})
setmetatable(string,{})
getmetatable("").__index=nil
return getmetatable("").__index==string
return type(getmetatable(_G))
getmetatable(_G).__index=nil
return rawget(_G,"foo")
return tostring(rawget(_G,"getfenv"))..tostring(rawget(_G,"print"))..tostring(rawget(_G,"io"))
return _VERSION
return _G==_G._G
return tostring(nil)..tostring(true)..tostring(1.5)
local tenth=0.1 return {tostring(1%tenth), tostring(1%0.1), tostring((2^53+2)*16807%2147483647)}
return tostring(0/0)
return tostring(-(0/0))
return tostring(1/0)..tostring(-1/0)
return tostring(1e15)..","..tostring(1e14)..","..tostring(123456789012345)..","..tostring(-0)
return 0.1+0.2 ..""
return 1700000000000000 ..""
return 3.14159265358979 ..""
return 1e-5 ..","..1e100 ..","..2^53
return tostring(1e15+0.5)
return "10"+5
return "0x10"+0
return "010"+0
return " 10 "+0
return "1e2"*1
return "10"+"abc"
return ("x").y
return ("x").y.z
return 10 .. 20
return 7%3 ..":".. -7%3 ..":".. 7%-3 ..":".. -7%-3 ..":".. 5.5%2
return 5%0
return 5%math.huge
return 2^0.5
return -2^2
return 2^3^2
return not nil == true
return 1 .. 2 == "12"
return 1 < 2 and 2 <= 2 and 3 > 2 and 3 >= 3 and 1 ~= 2
return "a"<"b"
return "a"<"B"
return "a\0b"<"a\0c"
return 1<"2"
return nil>1
return {}<{}
return nil<nil
return {}<1
return nil..""
return "a"..{}
return 1+nil
local t={} return t.a+1
local t={} return 1+t.a.b
local t={} return t.a.b.c
local t={} t.a.b=1
local t={} t[nil]=1
local t={} t[0/0]=1
local t={} return t[nil]
return #nil
return #12
return -{}
return -"2"
return -"x"
local x x()
local t={} t.f()
local t={} t:f()
local t={f={}} t.f.g()
("x"):nothing()
nothing()
string.nothing()
local s="x" return s:nothing()
local function f() local x={} return x.y.z end return f()
local a={} local function f() return a.b.c end return f()
local a={} local function f() return a() end return f()
return (function() end)().x
error("x")
error("x",0)
error("x",1)
error("x",2)
local function f() error("x",2) end f()
error()
error(nil)
error(12)
error({err="MY thing"})
error({err="short"})
error(redis.error_reply("MY x"))
error("a\nb")
assert(false)
assert(nil,"message")
assert(false,{})
return assert(1,2,3)
return {assert(1,2,3)}
return {pcall(error,"x")}
return {pcall(error,{err="x"})}
return {pcall(error)}
return {pcall(function() return 1,2,3 end)}
return {pcall(string.rep)}
return {pcall(nil)}
return {pcall()}
return {pcall(pcall)}
return {pcall(pcall,error,"x")}
return {xpcall(function() error("x") end,function(e) return e.."!" end)}
return {xpcall(function() return 1,2 end,function(e) return e end)}
local ok,e=pcall(function() local x x.y=1 end) return e
local ok,e=pcall(function() error({code=5}) end) return e.code
return {select("#",1,2,nil)}
return {select(2,"a","b","c")}
return {select(-1,"a","b","c")}
return select(0,1)
return select(-5,1)
return {select(5,1,2)}
return {unpack({1,2,3})}
return {unpack({1,2,3},2)}
return {unpack({1,2,3},2,3)}
return {unpack({},1,3),1}
return select("#",unpack({},1,7990))
return select("#",unpack({},1,8000))
return {tonumber("10"),tonumber("0x1F"),tonumber("  5  "),tonumber("1e1")}
return {tostring(tonumber("")),tostring(tonumber("abc")),tostring(tonumber("1 2")),tostring(tonumber({}))}
return {tonumber("ff",16),tonumber("777",8),tonumber("zz",36),tonumber("101",2)}
return tostring(tonumber("8",8))
return tonumber("1",99)
return tonumber()
return tostring(tonumber("inf"))..tostring(tonumber("nan"))
return {type(nil),type(1),type("x"),type({}),type(print==nil),type(type),type(cjson.null)}
return type()
return rawequal("a","a")
return rawequal({},{})
return next({})
return {next({5})}
return next({},1)
return {next({a=1})}
local s="" for k,v in pairs({a=1,b=2,c=3,d=4,e=5,foo=6,bar=7}) do s=s..k..v end return s
local s="" for k,v in pairs({1,2,3,x=1,[10]=5,[2.5]=6,[true]=7}) do s=s..tostring(k)..v.."," end return s
local t={} for i=1,50 do t["k"..i]=i end local s="" for k in pairs(t) do s=s..k.."," end return s
local t={} for i=1,50 do t["k"..i]=i end for i=1,50,3 do t["k"..i]=nil end t.x=1 t.y=2 local s="" for k in pairs(t) do s=s..k.."," end return s
local t={} for i=10,1,-1 do t[i]=i end local s="" for k in pairs(t) do s=s..k.."," end return s..#t
local t={} for i=1,20 do t[i*i]=i end local s="" for k in pairs(t) do s=s..k.."," end return s..#t
local t={1,2,3} for k in pairs(t) do t[k]=nil end return #t
local t={n=1} for i=1,5 do t[#t+1]=i end t[3]=nil return #t
local t={1,2,3,nil,5} return #t
local t={1,2,3,nil,5,nil} return #t
local t={nil,nil,3} return #t
local t={} t[1]=1 t[2]=2 t[4]=4 return #t
local s="" for i,v in ipairs({1,2,nil,4}) do s=s..i..v end return s
for i=1,"x" do end
for i="a",1 do end
for i=1,2,{} do end
local s="" for i=1,"3" do s=s..i end return s
local s="" for i=3,1,-1 do s=s..i end return s
local s="" for i=1,2,0.5 do s=s..i.."," end return s
local n=0 for i=1,0 do n=n+1 end return n
for k in nil do end
for k in 5 do end
for k,v in pairs(nil) do end
for i,v in ipairs() do end
local s="" for w in string.gmatch("one two three","%a+") do s=s..w.."," end return s
local t=setmetatable({},{__index=function(t,k) return k.."!" end}) return t.foo..t[1]
local t=setmetatable({},{__index={a=5}}) return t.a
local t=setmetatable({},{__newindex=function(t,k,v) rawset(t,k,v*2) end}) t.a=5 return t.a
local t=setmetatable({},{__call=function(self,a,b) return a+b end}) return t(1,2)
local mt={} mt.__add=function(a,b) return 7 end local t=setmetatable({},mt) return t+1+1
local mt={__concat=function(a,b) return "c" end} local t=setmetatable({},mt) return t.."x"
local mt={__concat=function(a,b) return "c" end} local t=setmetatable({},mt) return 1 ..2 ..t
local mt={__eq=function() return true end} return setmetatable({},mt)==setmetatable({},mt)
local mt={__lt=function() return true end} return {setmetatable({},mt)<setmetatable({},mt),setmetatable({},mt)<=setmetatable({},mt)}
local mt={__le=function() return true end} return setmetatable({},mt)<=setmetatable({},mt)
local mt={__unm=function() return "neg" end} return -setmetatable({},mt)
local mt={__len=function() return 42 end} return #setmetatable({},mt)
local mt={__tostring=function() return "str" end} return tostring(setmetatable({},mt))
local mt={__metatable="locked"} local t=setmetatable({},mt) return {getmetatable(t),pcall(setmetatable,t,{})}
local t=setmetatable({},{__index=function(t,k) error("boom") end}) return t.a
setmetatable(1,{})
setmetatable({},1)
setmetatable({})
local t={} t=setmetatable(t,{__index=t}) return t.x
return table.concat({1,2,3})
return table.concat({1,2.5,"x"},", ")
return table.concat({1,2,3},",",2)
return table.concat({1,2,3},",",2,3)
return table.concat({1,2,3},",",3,2)
return table.concat({{}})
return table.concat({1,nil,3},",",1,3)
return table.concat()
return table.concat("x")
local t={1,2,3} table.insert(t,4) table.insert(t,1,0) return t
local t={1,2,3} table.insert(t,6,9) return {#t,t[6]}
local t={} table.insert(t) return t
local t={} table.insert(t,1,2,3) return t
local t={} table.insert(t,"x",3) return t
local t={1,2,3} return {table.remove(t),table.remove(t,1),#t}
return {table.remove({})}
local t={1,2,3} return {table.remove(t,7),#t}
local t={5,2,8,1,9,3} table.sort(t) return t
local t={5,2,8,1,9,3} table.sort(t,function(a,b) return a>b end) return t
local t={"b","a","C"} table.sort(t) return t
local t={1,"a"} table.sort(t) return t
local t={3,1,2} table.sort(t,1) return t
local t={} for i=1,30 do t[i]={i%5,i} end table.sort(t,function(a,b) return a[1]<b[1] end) local s="" for i=1,30 do s=s..t[i][2].."," end return s
return {table.getn({1,2}),table.maxn({1,2,[10]=3})}
table.setn({},1)
local s="" table.foreach({a=1,2},function(k,v) s=s..k..v end) return s
return table.foreachi({1,2,3},function(i,v) if v==2 then return "found" end end)
return string.rep("ab",3)
return string.rep("ab",0)
return string.rep("ab",-1)
return string.rep()
return ("x"):rep()
return ("x"):rep({})
local f=string.rep return f()
return {("hello"):byte(),("hello"):byte(2),("hello"):byte(-1),("hello"):byte(10)}
return {("hello"):byte(1,-1)}
return string.char(72,105)
return string.char(256)
return string.char(-1)
return string.char("x")
return {("hello"):sub(2),("hello"):sub(2,3),("hello"):sub(-3),("hello"):sub(-3,-2),("hello"):sub(0),("hello"):sub(10),("hello"):sub(3,2)}
return ("hello"):sub()
return {("Hello"):upper(),("Hello"):lower(),("Hello"):reverse(),("Hello"):len()}
return string.len("a\0b")
return {string.find("hello world","o w")}
return {string.find("hello world","o",6)}
return {string.find("hello","l+")}
return {string.find("hello","(l)(l)")}
return {string.find("a.b",".",1,true)}
return {string.find("hello","")}
return {string.find("hello","",10)}
return {string.find("hello","x")}
return {string.find("hello","^h")}
return {string.find("hello","^e")}
return {string.find("hello","o$")}
return {string.find("a$b","$b")}
return {string.match("key = value","(%w+)%s*=%s*(%w+)")}
return {string.match("hello","()ll()")}
return {string.match("2024-01-02","(%d+)-(%d+)-(%d+)")}
return {string.match("  trim  ","^%s*(.-)%s*$")}
return {string.match("[[x]]","%[%[(.-)%]%]")}
return {string.match("f(a(b)c)d","%b()")}
return {string.match("THE (quick) fox","%f[%a]%a+%f[%A]")}
return {string.match("abcabc","(abc)%1")}
return {string.match("x-y","[%w-]+")}
return {string.match("x]y","[]x]+")}
return {string.match("x^y","[x^]+")}
return {string.match("a-z","[a%-z]+")}
return {string.match("äö","[\128-\255]+")}
return string.match("hello","(")
return string.match("hello",")")
return string.match("hello","[")
return string.match("hello","%")
return string.match("hello","%1")
return string.match("hello","%b")
return string.match("hello","%f")
return {string.gsub("hello world","o","0")}
return {string.gsub("hello world","o","0",1)}
return {string.gsub("hello","","-")}
return {string.gsub("hello","l","%0%0")}
return {string.gsub("hello world","(%w+)","<%1>")}
return {string.gsub("hello","(l)(l)","%2%1")}
return {string.gsub("$name is $age","%$(%w+)",{name="Bob",age=42})}
return {string.gsub("abc","%w",function(c) if c=="b" then return "B" end end)}
return {string.gsub("abc","%w",function(c) return {} end)}
return {string.gsub("abc","%w",true)}
return {string.gsub("abc","%w","%9")}
return {string.gsub("abc","b*","x")}
return {string.gsub("abc","^a","x")}
return string.gsub("abc","b")
return string.format("%d %i %u %c",3.7,-3,5,65)
return string.format("%5d|%-5d|%05d|%+d|% d",42,42,42,42,42)
return string.format("%x %X %#x %o",255,255,255,8)
return string.format("%f %.2f %10.3f %-10.1f|",3.14159,3.14159,3.14159,3.14159)
return string.format("%e %E %g %G",12345.678,12345.678,12345.678,1e-10)
return string.format("%.3g %.10g %g %g",1234.5,1234.5,1e20,0.0001)
return string.format("%s %s %s","a",1,1.5)
return string.format("%5s|%-5s|%.2s","ab","ab","abc")
return string.format("%q","a\"b\\c\nd\0e\rf")
return string.format("%%")
return string.format("%")
return string.format("%y",1)
return string.format("%d")
return string.format("%d","x")
return string.format("%d","12")
return string.format("%s",nil)
return string.format("%s",{})
return string.format("%123d",1)
return string.format("%.123d",1)
return string.format("%-+ #0d",1)
return string.format("%f %f",1/0,-1/0)
return string.format("%.14g",0.1)
return string.format("%.17g",0.1)
return string.format("%.0f %.0f %.0f",0.5,1.5,2.5)
return string.format("%d",2^53)
return string.format("%5.1f","3.14159")
return string.dump(1)
return {math.floor(3.7),math.ceil(3.2),math.floor(-3.7),math.abs(-5)}
return {math.max(1,5,3),math.min(4,2,8)}
return math.max()
return math.floor("x")
return math.floor("3.7")
return {math.fmod(7,3),math.fmod(-7,3),math.mod(7,3)}
return {tostring(math.modf(3.7)),tostring(select(2,math.modf(-3.25)))}
return {tostring(math.sqrt(2)),tostring(math.pi),tostring(math.huge)}
return {tostring(math.exp(1)),tostring(math.log(10)),tostring(math.log10(1000))}
return {tostring(math.sin(1)),tostring(math.cos(1)),tostring(math.tan(1)),tostring(math.atan2(1,2))}
return {tostring(math.frexp(10)),tostring(math.ldexp(0.5,4)),tostring(math.pow(2,10))}
return {tostring(math.deg(math.pi)),tostring(math.rad(180))}
math.randomseed(5) return {math.random(100),math.random(100),math.random(5,10),tostring(math.random())}
math.randomseed(-1) return math.random(1000000)
return math.random(0)
return math.random(5,1)
return math.random(1,2,3)
return coroutine.wrap(function() return redis.call("ping") end)()
local co=coroutine.create(function(a,b) local c=coroutine.yield(a+b) return c*2 end) return {coroutine.resume(co,1,2),coroutine.status(co)}
local co=coroutine.create(function(a,b) local c=coroutine.yield(a+b) return c*2 end) coroutine.resume(co,1,2) return {select(2,coroutine.resume(co,10)),coroutine.status(co)}
local co=coroutine.create(function() error("x") end) return {coroutine.resume(co)}
local co=coroutine.create(function() end) coroutine.resume(co) return {coroutine.resume(co)}
local co=coroutine.wrap(function() error("x") end) co()
local co=coroutine.wrap(function() for i=1,3 do coroutine.yield(i) end end) return {co(),co(),co()}
return coroutine.yield(1)
return coroutine.create(1)
return coroutine.resume(1)
return coroutine.status()
local co co=coroutine.create(function() return coroutine.status(co) end) return {coroutine.resume(co)}
return tostring(coroutine.running())
local co=coroutine.wrap(function() return pcall(function() coroutine.yield(1) end) end) return {co()}
return loadstring("return 1+1")()
local f,e=loadstring("x=") return e
local f,e=loadstring("x=\nfoo bar") return e
local f,e=loadstring("x=","=chunk") return e
local f,e=loadstring("x=","@file") return e
loadstring("error('x')")()
loadstring("foo=1")()
local n=0 return load(function() n=n+1 return ({"return ","5"})[n] end)()
return load(function() return {} end)
return load(1)
return loadstring("\27Lua")
return collectgarbage()
return collectgarbage("nothing")
return collectgarbage("count")>0
return gcinfo()>0
local function f() return 1+f() end f()
local function f(n) if n==0 then return "done" end return f(n-1) end return f(100000)
local function f(...) return select("#",...) end return f(nil,nil)
local function f(...) return arg.n..#arg end return f(1,2,3)
local function f(a,...) local b,c=... return {a,b,c} end return f(1,2,3,4)
local function f(...) return (...) end return {f(1,2)}
return {(function(...) return ... end)(1,2,3)}
return {(function(...) return ... end)(1,2,3),4}
return {((function(...) return ... end)(1,2,3))}
local a,b,c=(function() return 1,2 end)() return {a,b,tostring(c)}
local a,b=1 return tostring(b)
local a=1,2 return a
local a,b=1,2 a,b=b,a return {a,b}
local i=1 local t={} i,t[i]=2,"x" return t[1]
local t={1,2} local i=1 i,t[i]=i+1,20 return {i,t[1],t[2]}
local x=1 do local x=2 x=3 end return x
local x=1 local function f() x=x+1 return x end f() return x+f()
local fs={} for i=1,3 do fs[i]=function() i=i+1 return i end end return {fs[1](),fs[1](),fs[2]()}
local i=0 repeat local done=i>3 i=i+1 until done return i
local i=0 while true do i=i+1 if i==5 then break end end return i
for i=1,3 do for j=1,3 do if j==2 then break end end end return "ok"
if nil then return 1 elseif false then return 2 else return 3 end
local t={f=function(self,x) return self.v+x end,v=3} return t:f(4)
local t={a={b={c=function() return "deep" end}}} return t.a.b.c()
local t={[1]="a",[2]="b",n=2} return t
local t={1,2,3,[2]="x"} return t
local t={[1]="x",1} return t
local s=[[
line]] return s
local s=[==[a]]b]==] return s
return "\65\066\n\t\\\"\'"
return 'a\
return "a"..--[[ comment ]]"b" -- end
--[==[ long ]==] return 1
return 0x10
return 0xff+1e1+.5
return 3..2
return 1..2
return 08
return 1e
return 0x
return "unfinished
return [[unfinished
return --[[unfinished
return if
x=
x==1
x
x.y
x=1 y=2
local
local a b
local a=1 return a b
return return
break
if
if x
if x then
while true do
for
for i
for i=
for i=1
for i=1,2
for a,b
function
function f
function f(
function f(a,
function f(a b)
return function(...,a) end
return ...
local function f() return ... end
return {
return {1 2}
return {a=}
return {[1}
return f(
return (1
return a.1
return a:b
return a:b.c
return #
return 1+
return not
end
return 1 end
do return 1 end return 2
local a <const> = 1
goto x
return 1 // 2
return 1 & 2
return @
return $x
return a!=b
return 'x' 'y'
f() = 1
(a) = 1
a.b() = 1
local x = 1; ; return x
return 1;
return 1;;
return 1,2
return cjson.encode({1,2,3})
return cjson.encode({a=1})
return cjson.encode({})
return cjson.encode({{},{a={}}})
return cjson.encode({1,nil,3})
return cjson.encode({[1]=1,[2]=2,[10]=3})
return cjson.encode({[1]=1,[100]=3})
return cjson.encode({[5]=1})
return cjson.encode({[0]=1,[1]=2})
return cjson.encode({1,2,a=3})
return cjson.encode({[1.5]=1})
return cjson.encode({[true]=1})
return cjson.encode({[{}]=1})
return cjson.encode("a\"b/c\\d\n\t\r\b\f\1\31\127é")
return cjson.encode({1.5,0.1,1e20,1e15,123456789012345678,-0,1/3,100,1e14})
return cjson.encode({true,false,cjson.null})
return cjson.encode(nil)
return cjson.encode(cjson.null)
return cjson.encode(1/0)
return cjson.encode(0/0)
return cjson.encode(print)
return cjson.encode(type)
return cjson.encode({type})
return cjson.encode()
return cjson.encode(1,2)
local t={} t.t=t return cjson.encode(t)
local t={} for i=1,1001 do t={t} end return cjson.encode(t)
local t={} for i=1,999 do t={t} end return #cjson.encode(t)
cjson.encode_sparse_array(true) return cjson.encode({[1]=1,[100]=3})
cjson.encode_sparse_array(false,0) local n=#cjson.encode({[1]=1,[100]=3}) cjson.encode_sparse_array(false,2,10) return n
return {cjson.encode_sparse_array()}
return {cjson.encode_sparse_array(true,3,20)}
return {cjson.encode_sparse_array(false,2,10)}
return cjson.encode_sparse_array("x")
return cjson.encode_sparse_array(true,-1)
return cjson.encode_sparse_array(1,2,3,4)
return cjson.encode_max_depth(0)
return {cjson.encode_max_depth(),cjson.decode_max_depth(),cjson.encode_number_precision()}
local r=cjson.encode(cjson.encode_number_precision(3)) .. cjson.encode(3.14159) cjson.encode_number_precision(14) return r
cjson.encode_number_precision(15)
cjson.encode_invalid_numbers("null") local r=cjson.encode({1/0,0/0}) cjson.encode_invalid_numbers(false) return r
cjson.encode_invalid_numbers(true) local r=cjson.encode({1/0,-1/0,0/0}) cjson.encode_invalid_numbers("off") return r
return cjson.encode_invalid_numbers("x")
return cjson.decode('{"a":[1,2,{"b":null}],"c":true}').a[3].b==cjson.null
return cjson.decode('[1,2.5,"x",true,false,null]')
return cjson.decode('{"a":1,"b":"x"}').b
return cjson.decode('"\\u00e9\\ud83d\\ude00\\n\\/"')
return cjson.decode('"\\ud83d"')
return cjson.decode('"\\udc00"')
return cjson.decode('"\\uZZZZ"')
return cjson.decode('"\\x"')
return cjson.decode('"abc')
return cjson.decode('')
return cjson.decode('  ')
return cjson.decode('nothing')
return cjson.decode('[1,2')
return cjson.decode('[1 2]')
return cjson.decode('[1,]')
return cjson.decode('{"a" 1}')
return cjson.decode('{"a":1 "b":2}')
return cjson.decode('{a:1}')
return cjson.decode('{"a":}')
return cjson.decode('1 2')
return cjson.decode('[] x')
return cjson.decode('tru')
return cjson.decode('-')
return cjson.decode('+1')
return cjson.decode('01')
return cjson.decode('0x10')
return tostring(cjson.decode('nan'))..tostring(cjson.decode('inf'))..tostring(cjson.decode('-Infinity'))
return cjson.decode('1.5e3')
return cjson.decode('12345678901234567890')
return cjson.decode()
return cjson.decode(12)
return cjson.decode({})
return cjson.decode('\0\0')
return #cjson.decode('{}')
return cjson.decode(string.rep("[",1001)..string.rep("]",1001))
return #cjson.decode(string.rep("[",1000)..string.rep("]",1000))
cjson.decode_invalid_numbers(false) local r={pcall(cjson.decode,'0x10')} cjson.decode_invalid_numbers(true) return r
return cjson.encode(cjson.decode('{"b":1,"a":2,"list":[1,2,3],"empty":[],"obj":{},"n":null,"f":1.50,"s":"\\u0041\\/"}'))
return cjson.encode(cjson.decode('{"id":1,"name":"x","opts":{"attempts":3,"delay":1000,"backoff":{"type":"exponential"}},"timestamp":1700000000000}'))
return {cjson._NAME,cjson._VERSION}
return type(cjson.new().encode)
return cmsgpack.pack(1)
return cmsgpack.pack({1,2,3})
return cmsgpack.pack({a=1})
return cmsgpack.pack({1,2,a=3})
return cmsgpack.pack({})
return cmsgpack.pack(1,2,"x")
return cmsgpack.pack()
return cmsgpack.pack(nil,true,false,cjson.null,type)
return cmsgpack.pack(0,127,128,255,256,65535,65536,4294967295,4294967296,2^53)
return cmsgpack.pack(-1,-32,-33,-128,-129,-32768,-32769,-2147483648,-2147483649)
return cmsgpack.pack(1.5,0.1,1/0,1e300,2^63,2^64,-2^63)
return cmsgpack.pack("",("x"):rep(31),("x"):rep(32),("x"):rep(255),("x"):rep(256))
return cmsgpack.pack({1,nil,3})
return cmsgpack.pack({[1]=1,[3]=3})
return cmsgpack.pack({[1.5]=1})
local t={} for i=1,20 do t={t} end return cmsgpack.pack(t)
local t={} for i=1,20 do t[i]=i end return cmsgpack.pack(t)
return cmsgpack.unpack(cmsgpack.pack({1,2,{a="x"}}))
return {cmsgpack.unpack(cmsgpack.pack(1,2.5,"x",true))}
return {cmsgpack.unpack_one(cmsgpack.pack(1,2,3))}
return {cmsgpack.unpack_one(cmsgpack.pack(1,2,3),1)}
return {cmsgpack.unpack_one(cmsgpack.pack(1,2,3),2)}
return {cmsgpack.unpack_limit(cmsgpack.pack(1,2,3),2)}
return {cmsgpack.unpack_limit(cmsgpack.pack(1,2,3),2,1)}
return cmsgpack.unpack_limit(cmsgpack.pack(1,2,3),-1)
return cmsgpack.unpack_one(cmsgpack.pack(1,2,3),10)
return cmsgpack.unpack("")
return cmsgpack.unpack("\217")
return cmsgpack.unpack("\193")
return cmsgpack.unpack("\146\1")
return cmsgpack.unpack("\129\192\1")
return cmsgpack.unpack()
return cmsgpack.unpack({})
return select("#",cmsgpack.unpack(string.rep("\1",10000)))
return {cmsgpack._NAME,cmsgpack._VERSION}
return struct.pack("i",1)
return struct.pack(">i",1)
return struct.pack("<i2>i4",1,2)
return struct.pack("bBhHlLT",-1,255,-2,65535,-3,4,5)
return struct.pack("fd",1.5,2.5)
return struct.pack(">fd",1.5,2.5)
return struct.pack("s","abc")
return struct.pack("c2","abc")
return struct.pack("c0","abc")
return struct.pack("c5","abc")
return struct.pack("!4bi",1,2)
return struct.pack("!bd",1,2)
return struct.pack("!3i",1)
return struct.pack("i33",1)
return struct.pack("z",1)
return struct.pack("i")
return struct.pack("i","x")
return struct.pack("xbx",1)
return struct.pack("i99999999999",1)
return {struct.unpack("i",struct.pack("i",-5))}
return {struct.unpack(">I2",struct.pack(">I2",513))}
return {struct.unpack("bBhH",struct.pack("bBhH",-1,255,-2,65535))}
return {struct.unpack("s",struct.pack("s","abc"))}
return {struct.unpack("i4c0",struct.pack("i4c0",3,"abc"))}
return {struct.unpack("c0","abc")}
return {struct.unpack("i","abc")}
return {struct.unpack("s","abc")}
return {struct.unpack("b","abc",2)}
return {struct.unpack("b","abc",0)}
return {struct.unpack("b","abc",5)}
return {struct.size("i"),struct.size("!bd"),struct.size("c5"),struct.size("!4bi")}
return struct.size("s")
return struct.size("c0")
return struct.size("z")
return {bit.tobit(2^32+5),bit.tobit(-1),bit.tobit(1.5),bit.tobit(2.5),bit.tobit(0xffffffff)}
return {bit.bnot(0),bit.band(12,10,8),bit.bor(1,2,4),bit.bxor(5,1)}
return {bit.lshift(1,31),bit.rshift(-1,28),bit.arshift(-8,2),bit.rol(0x12345678,8),bit.ror(0x12345678,8),bit.bswap(0x12345678)}
return {bit.tohex(255),bit.tohex(255,4),bit.tohex(255,-4),bit.tohex(1,0),bit.tohex(-1,20)}
return bit.band()
return bit.band("x")
return bit.band("12",8)
return bit.lshift(1)
return bit.lshift(1,33)
return {math.floor(1000*1.2^3), math.ceil(1000*1.3^3), math.floor(math.pow(1.2,3)*1000), math.ceil(10^-3*1000)}
local s="" for _,a in ipairs{1.1,1.2,1.3,1.5,0.9,-0.7,3} do for b=-20,20 do s=s..string.format("%.17g ",a^b) end end return s
return {tostring(0^0), tostring(0^-1), tostring(2^1023), tostring(2^1024), tostring(2^-1074), tostring(1^2147483647), tostring((-1)^-2147483648), tostring(10^250), tostring(4^0.5)}
local s="" for n=-30,30 do s=s..string.format("%.17g ",math.log10(tonumber("1e"..n))) end return s..math.log10(0)..math.log10(5)
local t={x=1} local s="" for k in pairs(t) do s=s..k t[1]=1 end return s
local t={a=1,b=2,c=3,d=4} local s="" for k in pairs(t) do s=s..k t.e=1 t.f=2 end return s
local n,t=0,{} local function f() n=n+1 return "v" end t[n]=f() return t
local old={} local t=old local function f() t={} return "v" end t[1]=f() t.x=f() return {#old,t.x}
local n=1 local function f() n=10 return 1 end return (n)+f()
local t local function f() return t end t[1]=f()
return {string.sub("hello",2,2^53), string.sub("hello",2^32+1), string.sub("hello",-2^40,2), string.byte("hello",4,1e12)}
return {tostring(string.find("hello","l",2^32)), tostring(string.match("hello","h",2^32+1))}
