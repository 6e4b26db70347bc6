"""Lua scripts must give the same bytes on redis-server and Cartwheel. Further tests need a ring:
every node knows every script, and a failed script leaves nothing behind."""

import hashlib
import shutil
import unittest

from cluster import Cluster, RedisServer
from same_bytes import differences

# Return values of scripts.
VALUES = r"""
return 1
return 3.99
return -3.99
return 1e300
return 'text'
return 'a\r\nb\0c'
return true
return false
return nil
return {}
return {1, 2, 'three', {4, {5}}}
return {1, 2, nil, 4}
return {1, false, true, 3}
return {ok = 'fine'}
return {err = 'MINE went wrong'}
return {err = 'word'}
return {double = 3.5}
return {double = 1e100}
return {map = {a = 1}}
return {set = {a = true}}
return {big_number = '12345678901234567890'}
return {verbatim_string = {format = 'txt', string = 'words'}}
return function() end
return redis.status_reply('GOOD')
return redis.error_reply('MINE went wrong')
return redis.error_reply('-MINE went wrong')
return redis.error_reply('word')
return redis.error_reply()
return redis.status_reply(1)
return {KEYS[1], ARGV[1], #KEYS, #ARGV, KEYS[2] or 'none'}
return redis.sha1hex('')
return redis.sha1hex('abc')
return redis.sha1hex()
return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}
return {redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING}
return {redis.REPL_NONE, redis.REPL_AOF, redis.REPL_SLAVE, redis.REPL_REPLICA, redis.REPL_ALL}
return tostring(redis.replicate_commands())
return _VERSION
return {type(redis), type(cjson), type(cmsgpack), type(struct), type(bit), type(string), type(KEYS)}
"""

# Commands in scripts, with replies of every type.
CALLS = r"""
return redis.call('set', KEYS[1], ARGV[1])
return redis.call('get', KEYS[1])
return {redis.call('get', KEYS[1])}
return redis.call('get', KEYS[2] or KEYS[1]) == false
return redis.call('append', KEYS[1], 12)
return redis.call('append', KEYS[1], 1.5)
return redis.call('append', KEYS[1], 0.1)
return redis.call('append', KEYS[1], 123456789012)
return redis.call('strlen', KEYS[1])
return redis.call('set', KEYS[1], ARGV[1])['ok']
return redis.call('del', KEYS[1])
return redis.call('get', KEYS[1])
return redis.call('incr', KEYS[1]) + 10
return redis.call('incr', KEYS[1]) + redis.call('incr', KEYS[1])
return redis.call('lpush', KEYS[1], 1)
return redis.pcall('lpush', KEYS[1], 1)
return redis.pcall('lpush', KEYS[1], 1)['err']
return type(redis.pcall('lpush', KEYS[1], 1))
return {redis.pcall('lpush', KEYS[1], 1), 2}
local good, what = pcall(redis.call, 'lpush', KEYS[1], 1); return {tostring(good), type(what), what}
local good, what = pcall(redis.pcall, 'lpush', KEYS[1], 1); return {tostring(good), type(what)}
redis.call('del', KEYS[1]); return redis.call('rpush', KEYS[1], 'a', 'b', 'c')
return redis.call('lrange', KEYS[1], 0, -1)
return table.concat(redis.call('lrange', KEYS[1], 0, -1), ',')
return #redis.call('lrange', KEYS[1], 5, 9)
return redis.call('type', KEYS[1])
return redis.call('type', KEYS[1])['ok']
redis.call('del', KEYS[1]); return redis.call('hset', KEYS[1], 'f', 'v', 'g', 2)
return redis.call('hget', KEYS[1], 'f')
return redis.call('hmget', KEYS[1], 'f', 'z', 'g')
return redis.call('hmget', KEYS[1], 'z')[1] == false
redis.setresp(3); return redis.call('hmget', KEYS[1], 'z')[1] == nil
redis.setresp(3); return redis.call('hgetall', KEYS[1])['map']['f']
redis.setresp(3); return redis.call('get', KEYS[1] .. 'none')
redis.setresp(3); return redis.call('hexists', KEYS[1], 'f')
redis.setresp(3); redis.call('del', KEYS[1]); redis.call('zadd', KEYS[1], 1.5, 'a'); return redis.call('zscore', KEYS[1], 'a')
redis.setresp(3); return redis.call('zscore', KEYS[1], 'a')['double'] * 2
return redis.call('zscore', KEYS[1], 'a') * 2
redis.setresp(2); return redis.call('zrange', KEYS[1], 0, -1, 'withscores')
redis.setresp(4)
redis.setresp()
return redis.call('ping')
return redis.call('PING', 'x')
return redis.call('echo', 'x')
return redis.call('expire', KEYS[1], 100)
return redis.call('ttl', KEYS[1])
return redis.call('exists', KEYS[1], KEYS[1])
return redis.call('object', 'encoding', KEYS[1])
return #redis.call('time')
return redis.call('nothing')
return redis.pcall('nothing')
return redis.call('get')
return redis.call('get', 'a', 'b')
return redis.call()
return redis.pcall()
return redis.call({})
return redis.call('get', {})
return redis.call('get', nil)
return redis.call('multi')
return redis.call('eval', 'return 1', 0)
return redis.call('subscribe', 'a')
return redis.call('publish', 'nobody', 'hears')
return redis.call('object')
return redis.call('config')
return redis.call('config', 'get', 'port')
return redis.call('auth', 'x')
return redis.call('select', 'x')
redis.call('select', 99)
redis.call('select', 0); return redis.call('type', KEYS[1])
return redis.call('get', KEYS[1])
redis.call('set', KEYS[1], 1)
return redis.call('get', KEYS[1]) == '0'
redis.log(redis.LOG_WARNING, 'a script says', 1, 2)
redis.log(1)
redis.log('x', 'y')
redis.log(10, 'y')
redis.set_repl(redis.REPL_ALL)
redis.set_repl(99)
redis.set_repl()
return redis.acl_check_cmd('get', 'x')
return redis.acl_check_cmd('nothing', 'x')
return redis.acl_check_cmd()
"""

# The language, its libraries, and forbidden actions.
LANGUAGE = r"""
return unknown
unknown = 1
local function f() g = 1 end f()
return 1 +
return 1 1
error('mine')
error('mine', 0)
error()
error({err = 'MINE of a table'})
return error
local t = nil; return t.x
return #5
return 'x' + 1
return {} .. 'x'
return math.huge
return tostring(1/0)
return tostring(0.1)
return tostring(100000000000000)
return tostring(12345678901234567890)
return tostring(nil)
return string.format('%d %s %5.2f %q', 3, 'x', 1.5, 'a"b')
return string.rep('ab', 3)
return ('x'):upper()
return {string.find('hello world', 'o w')}
return {string.match('key=value', '(%w+)=(%w+)')}
return string.gsub('hello', 'l', 'L')
return {string.byte('abc', 1, -1)}
local t = {3, 1, 2}; table.sort(t); return t
local t = {3, 1, 2}; table.sort(t, function(a, b) return a > b end); return t
local t = {}; for w in string.gmatch('one two', '%a+') do t[#t + 1] = w end; return t
return table.getn({1, 2, 3})
return {unpack({1, 2, 3})}
return select('#', 1, nil, 3)
return {select(2, 'a', 'b', 'c')}
return {math.floor(3.7), math.max(1, 9, 3), math.abs(-3), math.fmod(7, 3), 7 % 3, -7 % 3}
return tonumber('0x10')
return tonumber('z', 36)
return tonumber('x')
return type(next)
return {next({5})}
return {pcall(error, 'x')}
local good, what = pcall(function() error('x') end); return what
return {xpcall(function() error('x') end, function(m) return 'handled' end)}
return rawget({a = 1}, 'a')
local t = setmetatable({}, {__index = function(t, k) return k .. '!' end}); return t.x
return loadstring('return 1 + 1')()
return load(function() return nil end) ~= nil
return type(coroutine.create(function() end))
local f = coroutine.wrap(function() coroutine.yield(1) end); return f()
return os.clock() > 0
return type(os.time)
return os.execute
return type(io)
return io
return require
return dofile
return loadfile
return type(debug)
return type(print)
return type(newproxy)
return getfenv
return type(setfenv)
return type(package)
return type(collectgarbage)
return type(_G)
return _G.x
_G.x = 1
_G['redis'] = 1
redis = 1
redis.call = 1
redis.mine = 1
string.mine = 1
string.format = 1
math.random = 1
cjson.encode = 1
setmetatable(_G, {})
setmetatable(redis, {})
rawset(_G, 'x', 1)
rawset(redis, 'x', 1)
getmetatable('').__index = 1
getmetatable(_G).__index = 1
return loadstring('\27Lua')
KEYS = 1
KEYS[1] = 'changed'; return KEYS[1]
ARGV.x = 1; return ARGV.x
goto = 1; return 1
local n = 0; for i = 1, 100 do n = n + i end; return n
local t = {}; t.t = t; return 1
return redis.call('ping') == redis.call('ping')
return math.random(1, 1)
"""

LIBRARIES = r"""
local all = {cjson.encode({1, 2, 3})}; return all
local all = {cjson.encode({})}; return all
local all = {cjson.encode({a = 1})}; return all
local all = {cjson.encode('x"\n/')}; return all
local all = {cjson.encode(1.5)}; return all
local all = {cjson.encode(1e20)}; return all
local all = {cjson.encode(cjson.null)}; return all
local all = {cjson.encode({[1] = 1, [100] = 1})}; return all
local all = {cjson.encode(function() end)}; return all
local all = {cjson.decode('[1, 2.5, "x", true, null]')}; return all
return cjson.decode('{"a": {"b": [1, 2]}}').a.b
return cjson.decode('{"a": null}').a == cjson.null
local all = {cjson.decode('nothing')}; return all
local all = {cjson.decode('')}; return all
local all = {cjson.decode()}; return all
local all = {cjson.encode(cjson.decode('{"a":[]}'))}; return all
local all = {cjson.encode(cjson.decode('[0.1, 1e10, -0, 12345678901]'))}; return all
cjson.encode_keep_buffer(false); return cjson.encode({true, false})
return type(cjson.encode_max_depth)
local all = {cmsgpack.pack(1)}; return all
local all = {cmsgpack.pack(-1)}; return all
local all = {cmsgpack.pack(127, 128, 255, 256, 65535, 65536, 4294967295, 4294967296)}; return all
local all = {cmsgpack.pack(-32, -33, -128, -129, -32768, -32769, -2147483648, -2147483649)}; return all
local all = {cmsgpack.pack(1.5, 0.1, 1e300, true, false, nil)}; return all
local all = {cmsgpack.pack('')}; return all
local all = {cmsgpack.pack(string.rep('x', 31), string.rep('x', 32), string.rep('x', 256))}; return all
local all = {cmsgpack.pack({1, 2, 3})}; return all
local all = {cmsgpack.pack({a = 1})}; return all
local all = {cmsgpack.pack({})}; return all
local all = {cmsgpack.pack({1, 2, nil, 4})}; return all
local all = {cmsgpack.pack()}; return all
local all = {cmsgpack.unpack(cmsgpack.pack({1, 'two', {3}}))}; return all
return {cmsgpack.unpack(cmsgpack.pack(1, 2, 3))}
return {cmsgpack.unpack_one(cmsgpack.pack(1, 2, 3))}
return {cmsgpack.unpack_one(cmsgpack.pack(1, 2, 3), 1)}
return {cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 2)}
return {cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 2, 1)}
return {cmsgpack.unpack('\1\2')}
local all = {cmsgpack.unpack('')}; return all
local all = {cmsgpack.unpack('\146\1')}; return all
local all = {cmsgpack.unpack('\193')}; return all
local all = {cmsgpack.unpack()}; return all
local all = {cmsgpack.unpack_one('x', -1)}; return all
local all = {cmsgpack.unpack_one('x', 5)}; return all
local all = {cmsgpack.unpack_limit('x', -1)}; return all
local all = {struct.pack('>I2', 258)}; return all
local all = {struct.pack('<I4 I2', 1, 2)}; return all
local all = {struct.pack('b B h H i I l L', 1, 2, 3, 4, 5, 6, 7, 8)}; return all
local all = {struct.pack('>d f', 1.5, 2.5)}; return all
local all = {struct.pack('s', 'text')}; return all
local all = {struct.pack('c4', 'text')}; return all
local all = {struct.pack('c0', 'text')}; return all
local all = {struct.pack('!4 b i', 1, 2)}; return all
local all = {struct.pack('xbx', 1)}; return all
local all = {struct.pack('z', 1)}; return all
local all = {struct.pack('i99', 1)}; return all
local all = {struct.pack()}; return all
return {struct.unpack('>I2', '\1\2')}
return {struct.unpack('<i4 b', '\1\0\0\0\255')}
return {struct.unpack('s', 'text\0more')}
return {struct.unpack('c2', 'text')}
return {struct.unpack('Bc0', '\2text')}
return {struct.unpack('>I2', '\1')}
return {struct.unpack('B', 'abc', 2)}
return {struct.unpack('B', 'abc', 0)}
return {struct.unpack('B', 'abc', 9)}
return {struct.unpack('s', 'no end')}
local all = {struct.size('b i d')}; return all
local all = {struct.size('!8 b d')}; return all
local all = {struct.size('s')}; return all
local all = {struct.size('c0')}; return all
return bit.band(255, 15)
return {bit.bor(1, 2), bit.bxor(3, 1), bit.bnot(0), bit.lshift(1, 4), bit.rshift(256, 4)}
return {bit.tobit(4294967295), bit.arshift(-16, 2), bit.rol(1, 33), bit.ror(2, 1), bit.bswap(1)}
return bit.tohex(255)
return bit.tohex(255, 4)
"""

HEADERS = [
    "#!lua\nreturn 1",
    "#!lua flags=no-writes\nreturn redis.call('get', KEYS[1])",
    "#!lua flags=no-writes\nreturn redis.call('set', KEYS[1], 1)",
    "#!lua flags=no-writes,allow-stale\nreturn 1",
    "#!lua flags=nothing\nreturn 1",
    "#!lua name=x\nreturn 1",
    "#!python\nreturn 1",
    "#!lua",
    "#!lua\nlocal a = nil\nreturn a.b",
]


FUNCTIONS = rb"""#!lua name=a
redis.register_function('f', function(keys, args) return {keys[1], args[1], #keys, #args} end)
redis.register_function{function_name = 'g', flags = {'allow-stale', 'no-writes'},
    description = 'reads', callback = function(keys, args) return redis.call('get', keys[1]) end}
redis.register_function('h', function(keys, args) return redis.call('set', keys[1], 1) end)
redis.register_function('i', function(keys, args) local x = redis.register_function('x', 1) end)
redis.register_function('j', function(keys, args) local x = KEYS[1] end)
redis.register_function('l', function(keys, args) error('x') end)
redis.register_function('m', function(keys, args) local x = redis.call('nothing') end)
"""
# Libraries that FUNCTION LOAD refuses, each with its error.
LIBRARY_BODIES = [
    b"return 1", b"return 1 1", b"error('x')", b"redis.call('get', 'x')", b"x = 1", b"return x",
    b"redis.register_function()", b"redis.register_function(1)", b"redis.register_function(1, 2)",
    b"redis.register_function('f', 2)", b"redis.register_function('f-', function() end)",
    b"redis.register_function('f', function() end) redis.register_function('f', function() end)",
    b"redis.register_function{}", b"redis.register_function{function_name = 'f'}",
    b"redis.register_function{callback = 1}", b"redis.register_function{flags = 1}",
    b"redis.register_function{flags = {1}}", b"redis.register_function{flags = {'x'}}",
    b"redis.register_function{other = 1}", b"redis.register_function{[1] = 1}",
    b"redis.register_function('f', function() end, 3)", b"return KEYS[1]", b"redis.setresp(3)",
    b"redis.log(redis.LOG_WARNING, 'x')", b"return pairs(redis)",
]
LIBRARY_HEADS = [b"", b"#!lua", b"#!lua\n", b"#!lua name=\n", b"#!lua name=a-b\n", b"#!js name=a\n",
                 b"#!lua name=a name=b\n", b"#!lua x=a\n"]
FUNCTION_CALLS = b"""
FCALL f 1 a b
FCALL F 1 a b
FCALL g 1 a b
FCALL h 1 a b
FCALL i 0
FCALL j 1 a
FCALL l 0
FCALL m 0
FCALL none 0
FCALL f x
FCALL f -1
FCALL f 5
FCALL f
FCALL_RO f 0
FCALL_RO g 1 a
MULTI
FCALL f 1 a b
FCALL none 0
EXEC
FUNCTION LIST LIBRARYNAME x*
FUNCTION LIST X
FUNCTION LIST LIBRARYNAME
FUNCTION LIST LIBRARYNAME a LIBRARYNAME a
FUNCTION STATS
FUNCTION RESTORE x
FUNCTION RESTORE x y
FUNCTION RESTORE x FLUSH y
FUNCTION KILL
FUNCTION DELETE x
FUNCTION LOAD
FUNCTION LOAD REPLACE
FUNCTION LOAD X Y
FUNCTION FLUSH x
FUNCTION DELETE a
FCALL f 0
FUNCTION DELETE a
FUNCTION DUMP
FUNCTION STATS
"""


def function_commands():
    found = [[b"FUNCTION", b"LOAD", head + b"return 1"] for head in LIBRARY_HEADS]
    found += [[b"FUNCTION", b"LOAD", b"#!lua name=a\n" + body] for body in LIBRARY_BODIES]
    found += [[b"FUNCTION", b"LOAD", FUNCTIONS], [b"FUNCTION", b"LOAD", FUNCTIONS],
              [b"FUNCTION", b"LOAD", b"#!lua name=b\nredis.register_function('F', function() end)"],
              [b"FUNCTION", b"LOAD", b"REPLACE", FUNCTIONS]]
    found += [line.split() for line in FUNCTION_CALLS.splitlines() if line]
    one = b"#!lua name=one\nredis.register_function{function_name = 'f', callback = function() end}"
    return [*found, [b"FUNCTION", b"LOAD", one], [b"FUNCTION", b"LIST", b"WITHCODE"],
            [b"FUNCTION", b"FLUSH"], [b"FUNCTION", b"LIST"]]


def scripts_of(text):
    """One script a line."""
    return [line for line in text.splitlines() if line]


def commands():
    found = []
    for script in [*scripts_of(VALUES + CALLS + LANGUAGE + LIBRARIES), *HEADERS]:
        found.append([b"EVAL", script.encode("latin-1"), b"1", b"{k}", b"argument"])
    sha = hashlib.sha1(b"return ARGV[1]").hexdigest().encode()
    text = rb"""
SCRIPT EXISTS SHA x
EVALSHA SHA 0 a
EVALSHA x 0 a
SCRIPT LOAD SCRIPT
SCRIPT EXISTS SHA x
EVALSHA SHA 0 a
EVALSHA SHA 1 k a
EVALSHA SHA 0
EVALSHA SHA x
EVALSHA SHA -1
EVALSHA SHA 5 a
EVALSHA SHA
EVALSHA_RO SHA 0 a
EVAL_RO SCRIPT 0 a
EVAL SCRIPT 2 a
EVAL
SCRIPT
SCRIPT NOTHING
SCRIPT LOAD
SCRIPT EXISTS
SCRIPT FLUSH X
SCRIPT FLUSH SYNC X
SCRIPT KILL
SCRIPT FLUSH ASYNC
SCRIPT EXISTS SHA
EVALSHA SHA 0 a
SCRIPT FLUSH SYNC
SCRIPT FLUSH
MULTI
EVAL SCRIPT 1 k a
EVALSHA SHA 1 k a
EXEC
"""
    for line in text.split(b"\n"):
        words = {b"SHA": sha, b"SCRIPT": b"return ARGV[1]"}
        line_words = line.split()
        if line_words:
            found.append(line_words[:1] + [words.get(word, word) for word in line_words[1:]])
    found.append([b"EVAL_RO", b"return redis.call('set', KEYS[1], 1)", b"1", b"k"])
    return found


class ScriptTest(unittest.TestCase):
    @unittest.skipIf(shutil.which("redis-server") is None, "no redis-server to compare with")
    def test_same_replies(self):
        with RedisServer() as redis, Cluster(3) as ring:
            for resp in (2, 3):
                theirs, ours = redis.connect(), ring.nodes[0].connect()
                theirs.call("HELLO", resp)
                ours.call("HELLO", resp)
                found = differences(theirs, ours, commands())
                self.assertEqual(found, [], "\n".join(found))

                found = differences(theirs, ours, function_commands())
                self.assertEqual(found, [], "\n".join(found))
                theirs.close()
                ours.close()

    @unittest.skipIf(shutil.which("redis-server") is None, "no redis-server to exchange with")
    def test_dumped_functions_go_both_ways(self):
        with RedisServer() as redis, Cluster(1) as ring, redis.connect() as theirs, \
                ring.nodes[0].connect() as ours:
            for source, target in ((theirs, ours), (ours, theirs)):
                source.call("FUNCTION", "LOAD", "REPLACE", FUNCTIONS)
                dump = source.call("FUNCTION", "DUMP")
                target.call("FUNCTION", "FLUSH")
                self.assertEqual(target.raw("FUNCTION", "RESTORE", dump), b"+OK\r\n")
                self.assertEqual(target.call("FCALL", "f", 1, "a", "b"), [b"a", b"b", 1, 1])
                self.assertIn("already exists", str(target.ask("FUNCTION", "RESTORE", dump)))
                self.assertEqual(target.raw("FUNCTION", "RESTORE", dump, "REPLACE"), b"+OK\r\n")

    def test_functions_belong_to_the_ring(self):
        with Cluster(3) as ring:
            clients = [node.connect() for node in ring.nodes]
            clients[0].call("FUNCTION", "LOAD", FUNCTIONS)
            for client in clients:
                self.assertEqual(client.call("FCALL", "f", 1, "a", "b"), [b"a", b"b", 1, 1])
                client.close()
            for node in ring.nodes:
                node.stop()
            for node in ring.nodes:
                node.start()
            ring.wait_ready()
            with ring.nodes[1].connect() as client:
                client.call("FLUSHALL")
                self.assertEqual(client.call("FCALL", "f", 1, "a", "b"), [b"a", b"b", 1, 1])

    def test_every_node_knows_every_script(self):
        with Cluster(3) as ring:
            first, second, third = (node.connect() for node in ring.nodes)
            sha = first.call("SCRIPT", "LOAD", "return redis.call('incr', KEYS[1])")
            self.assertEqual([client.call("EVALSHA", sha, 1, "n") for client in (second, third)],
                             [1, 2])
            first.call("EVAL", "return 'by EVAL'", 0)
            by_eval = hashlib.sha1(b"return 'by EVAL'").hexdigest()
            self.assertEqual(second.call("EVALSHA", by_eval, 0), b"by EVAL")
            self.assertEqual(third.call("SCRIPT", "EXISTS", sha, by_eval), [1, 1])
            third.close()
            ring.nodes[2].stop()
            late = second.call("SCRIPT", "LOAD", "return {KEYS[1], ARGV[1]}")
            ring.nodes[2].start()
            ring.wait_ready()
            with ring.nodes[2].connect() as third:
                self.assertEqual(third.call("EVALSHA", late, 1, "k", "v"), [b"k", b"v"])
                third.call("MULTI")
                third.call("EVALSHA", sha, 1, "n")
                third.call("EVALSHA", sha, 1, "n")
                self.assertEqual(third.call("EXEC"), [3, 4])
                third.call("SCRIPT", "FLUSH")
            self.assertEqual(first.call("SCRIPT", "EXISTS", sha, late), [0, 0])
            self.assertIn("NOSCRIPT", str(second.ask("EVALSHA", sha, 1, "n")))
            first.close()
            second.close()

    def test_keys_that_a_script_does_not_declare(self):
        with Cluster(3) as ring, ring.nodes[0].connect() as client:
            script = "redis.call('set', 'a{k}', 1); return redis.call('incr', 'a{k}')"
            self.assertEqual(client.call("EVAL", script, 0), 2)
            self.assertEqual(client.call("EVAL", script, 1, "b{k}"), 2)
            self.assertEqual(client.call("GET", "a{k}"), b"2")
            self.assertIn("CROSSSLOT", str(client.ask("EVAL", script, 1, "elsewhere")))
            self.assertIn("CROSSSLOT", str(client.ask("EVAL", "return 1", 2, "a", "b")))
            client.call("SELECT", 1)
            self.assertEqual(client.call("EVAL", script, 2, "a", "b"), 2)

    def test_a_script_that_fails_leaves_nothing(self):
        with Cluster(3) as ring, ring.nodes[0].connect() as client:
            client.call("SET", "k", "old")
            failed = client.ask("EVAL", "redis.call('set', KEYS[1], 'new'); error('no')", 1, "k")
            self.assertIn("no", str(failed))
            self.assertEqual(client.call("GET", "k"), b"old")


if __name__ == "__main__":
    unittest.main()
