"""The scripts that test_scripts.py runs on redis-server and on Cartwheel."""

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
return {redis.sha1hex(nil), redis.sha1hex({}), redis.sha1hex(true), redis.sha1hex(12)}
return {type(redis.REDIS_VERSION), type(redis.REDIS_VERSION_NUM)}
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
local t = {} for k in pairs({user = 1, room = 2, device = 3, [7] = 4}) do t[#t + 1] = k end return t
return cjson.encode(cjson.decode('{"user":1,"room":2,"device":3,"since":4,"role":5}'))
return cmsgpack.pack({user = 1, room = {a = 1, b = 2}, device = ('x'):rep(1e5)})
return (function(...) return arg.n end)(1, 2)
return 1LL
goto done ::done::
return {string.format('%.0f', 2.5), #{1, nil, 3, nil}}
return string.format('%s', nil)
math.randomseed(7) return {math.random(1000), math.random(5, 50), tostring(math.random())}
return unpack({}, 0, 2^31 - 1)
return unpack({}, -2^31, 2^31 - 1)
return {bit.tohex(1, -2^31), bit.tohex(255, -3), ('abc'):rep(5), ('a'):rep(-1), (''):rep(9)}
return select(2, loadstring(string.dump(function() end), 'dumped'))
local t = {1, 2, 3} return {table.remove(t, 1), table.remove(t), t, table.remove(t, 5)}
return table.foreachi({5, 6, 7}, function(i, v) if v == 6 then return i end end)
return setmetatable(1)
return string.gsub()
return coroutine.wrap(function(a) coroutine.yield(a + 1) end)(1)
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
return 'a\.b\-\%\/\d\x41\z \u{41}\0651\t'
return "\\.\"\.'\." .. '\'\."\.'
return [[\.]] .. [==[ ]] ' \. ]==] .. '\.'
return --[[ ' ]] '\.' -- "\.
return --[=[ ]] ' ]=] 2-1 .. '--\.[[' .. '\.'
local t = {}; t[ [[\.]] ] = 1; return {t['\\.'], t['\.'] or 0}
return loadstring([[return '\.']])()
return '\.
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
return {math.random(0)}
return {math.random(2, 1)}
return {math.random(1, 2, 3)}
return {math.random('x')}
return tostring(math.random(1.9)) .. math.random(-1.7, -1.2)
local seen = {}; for i = 1, 999 do seen[math.random(-1, 1) + 2] = 1 end; return {seen, seen[0]}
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
return {cmsgpack.unpack_limit('\1\2\3', 0, 1)}
return {cmsgpack.unpack_limit('\1\2\3', 0)}
return {cmsgpack._NAME, cmsgpack._VERSION}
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
return {struct.unpack('c1c0', '2text')}
return {struct.unpack('c1c0', 'xtext')}
return {struct.pack('!3 i', 1)}
return cmsgpack.unpack(string.char(207) .. string.char(255):rep(8))
return {struct.pack('!4 b i3 b i3 b i3', 1, 2, 3, 4, 5, 6)}
return {struct.pack('l', -1e300)}
return {struct.pack('s s', string.rep('x', 20000))}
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
