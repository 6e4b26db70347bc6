"""Commands and options that Redis 7.0 lacks, each with the reply of the servers that have them.

A blank stands for each line end of a reply. TABLES names the servers that give these replies, each
with its earliest version."""

WRONGTYPE = "-WRONGTYPE Operation against a key holding the wrong kind of value"
NO_NEGATION = ("-ERR value is out of range, value must between -9223372036854775807 and "
               "9223372036854775807")

REDIS_7_2 = f"""
ZADD z 1.5 a 2 b -inf c => :3
ZRANK z a WITHSCORE => *2 :1 $3 1.5
ZREVRANK z c withscore => *2 :2 $4 -inf
ZRANK z none WITHSCORE => *-1
ZRANK none a WITHSCORE => *-1
ZRANK z none => $-1
ZRANK z a WITHSCORES => -ERR syntax error
ZREVRANK z a WITHSCORE x => -ERR wrong number of arguments for 'zrevrank' command
SET k v => +OK
ZRANK k a WITHSCORE => {WRONGTYPE}
ZRANK k a x => -ERR syntax error
RPUSH {{z}}l a b c => :3
EVAL "return redis.call('blpop', KEYS[1], 0)" 1 {{z}}l => *2 $4 {{z}}l $1 a
EVAL "return redis.call('brpoplpush', KEYS[1], KEYS[2], 0)" 2 {{z}}l {{z}}m => $1 c
EVAL "return redis.call('blmove', KEYS[1], KEYS[1], 'left', 'left', 0)" 1 none => $-1
EVAL "return redis.call('brpop', KEYS[1], 0)" 1 none => $-1
EVAL "return redis.call('bzpopmax', KEYS[1], 0)" 1 z => *3 $1 z $1 b $1 2
EVAL "return redis.call('bzpopmin', KEYS[1], 0)" 1 none => $-1
EVAL "return redis.call('wait', 1, 0)" 0 => :0
EVAL "return redis.REDIS_VERSION_NUM >= 0x070200" 0 => :1
CONFIG SET loglevel abc => -ERR CONFIG SET failed (possibly related to argument 'loglevel') - \
argument(s) must be one of the following: debug, verbose, notice, warning, nothing
COMMAND GETKEYS get => -ERR Invalid number of arguments specified for command
COMMAND GETKEYSANDFLAGS ping => -ERR The command has no key arguments
CLIENT SETINFO LIB-VER "a b" => -ERR LIB-VER cannot contain spaces, newlines or special characters.
CONFIG SET set-max-listpack-entries 2 set-max-listpack-value 3 => +OK
SADD s 1 => :1
OBJECT ENCODING s => $6 intset
SADD s abc => :1
OBJECT ENCODING s => $8 listpack
SADD s d => :1
OBJECT ENCODING s => $9 hashtable
SADD long abcd => :1
OBJECT ENCODING long => $9 hashtable
WAITAOF 2 0 0 => -ERR value is out of range, value must between 0 and 1
WAITAOF x 0 0 => -ERR value is not an integer or out of range
WAITAOF 0 -1 0 => -ERR value is out of range, must be positive
WAITAOF 0 x 0 => -ERR value is out of range, must be positive
WAITAOF 0 0 x => -ERR timeout is not an integer or out of range
WAITAOF 0 0 -1 => -ERR timeout is negative
WAITAOF 1 0 0 => -ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.
WAITAOF 0 1 10 => *2 :0 :0
HELLO 3
ZRANK z a WITHSCORE => *2 :1 ,1.5
ZRANK z none WITHSCORE => _
"""

ENTRY = "*1 *2 $1 x *1 *2 $3 %s *2 $1 f $1 v"

REDIS_7_4 = f"""
HSET h a 1 b 2 => :2
HSCAN h 0 NOVALUES => *2 $1 0 *2 $1 a $1 b
HSCAN h 0 novalues MATCH a NOVALUES COUNT 5 => *2 $1 0 *1 $1 a
HSCAN h 0 MATCH NOVALUES => *2 $1 0 *0
HSCAN h 0 NOVALUES COUNT => -ERR syntax error
HSCAN none 0 NOVALUES => *2 $1 0 *0
SADD s a => :1
XREAD STREAMS x + => *-1
XADD x 1-1 f v => $3 1-1
XADD x 2-0 f v => $3 2-0
XREAD COUNT 5 STREAMS x + => {ENTRY % "2-0"}
XREAD BLOCK 0 STREAMS none x + + => {ENTRY % "2-0"}
XREAD STREAMS h + => {WRONGTYPE}
XDEL x 1-1 2-0 => :2
XREAD BLOCK 1 STREAMS x + => *-1
"""

PCALL = 'EVAL "return redis.pcall(unpack(ARGV))" 1 x'

SCRIPTS_AND_CLIENTS = f"""
EVAL "return redis.REDIS_VERSION_NUM >= 0x070400" 0 => :1
CLIENT KILL MAXAGE 100000 => :0
CLIENT KILL maxage 9223372036854775807 SKIPME no => :0
CLIENT KILL MAXAGE 0 => -ERR maxage should be greater than 0
CLIENT KILL MAXAGE -1 => -ERR maxage should be greater than 0
CLIENT KILL MAXAGE 1.5 => -ERR maxage is not an integer or out of range
CLIENT KILL SKIPME yes MAXAGE => -ERR syntax error
XGROUP CREATE x g 0 MKSTREAM => +OK
{PCALL} XREAD BLOCK 0 STREAMS x $ => $-1
{PCALL} XREADGROUP GROUP g c BLOCK 0 STREAMS x > => $-1
{PCALL} XREAD BLOCK -1 STREAMS x $ => -ERR timeout is negative
XADD x 1-1 f v => $3 1-1
{PCALL} XREAD BLOCK 0 STREAMS x 0 => {ENTRY % "1-1"}
{PCALL} XREADGROUP GROUP g c BLOCK 0 STREAMS x > => {ENTRY % "1-1"}
XREADGROUP GROUP g c STREAMS x + => -ERR The + ID is meaningless in the context of XREADGROUP: \
you want to read the history of this consumer by specifying a proper ID, or use the > ID to get \
new messages. The + ID would just return an empty result set.
{PCALL} WAITAOF 0 1 0 => *2 :0 :0
{PCALL} WAITAOF 2 0 0 => -ERR value is out of range, value must between 0 and 1
{PCALL} WAITAOF 0 -1 0 => -ERR value is out of range, must be positive
{PCALL} WAITAOF 0 0 x => -ERR timeout is not an integer or out of range
{PCALL} WAITAOF 0 0 -1 => -ERR timeout is negative
{PCALL} WAITAOF 1 0 0 => -ERR WAITAOF cannot be used when numlocal is set but appendonly is \
disabled.
"""

# XGROUP CREATECONSUMER answers 0 if the consumer exists.
POLLS = """
XGROUP CREATE {s}a g 0 MKSTREAM => +OK
XGROUP CREATE {s}b g 0 MKSTREAM => +OK
XREADGROUP GROUP g reads STREAMS {s}a > => *-1
XGROUP CREATECONSUMER {s}a g reads => :0
XREADGROUP GROUP g waits BLOCK 1 STREAMS {s}a {s}b > > => *-1
XGROUP CREATECONSUMER {s}a g waits => :0
XGROUP CREATECONSUMER {s}b g waits => :0
XCLAIM {s}a g claims 0 1 => *0
XGROUP CREATECONSUMER {s}a g claims => :0
XAUTOCLAIM {s}a g seeks 0 0 => *3 $3 0-0 *0 *0
XGROUP CREATECONSUMER {s}a g seeks => :0
XADD {s}a 1-1 f v => $3 1-1
XREADGROUP GROUP g both STREAMS {s}a {s}b > > => *1 *2 $4 {s}a *1 *2 $3 1-1 *2 $1 f $1 v
XGROUP CREATECONSUMER {s}b g both => :0
XREADGROUP GROUP g errs STREAMS {s}a {s}b > x
XGROUP CREATECONSUMER {s}a g errs => :1
XGROUP DELCONSUMER {s}a g reads => :0
XREADGROUP GROUP g reads STREAMS {s}a > => *-1
XGROUP CREATECONSUMER {s}a g reads => :0
"""

# Valkey gives nothing once the newest entry is deleted.
LAST_ENTRY = f"""
XADD x 1-1 f v => $3 1-1
XADD x 2-0 f v => $3 2-0
XDEL x 2-0 => :1
XREAD STREAMS x + => {ENTRY % "1-1"}
"""

CONDITIONS = f"""
SET k v IFEQ a => $-1
SET k v IFEQ "" GET => $-1
EXISTS k => :0
SET k a EX 1000 => +OK
SET k b IFEQ b => $-1
SET k b IFEQ aa GET => $1 a
SET k b ifeq a KEEPTTL => +OK
PERSIST k => :1
SET k c GET IFEQ b EXAT 4000000000 => $1 b
EXPIRETIME k => :4000000000
SET k "" IFEQ c => +OK
SET k d IFEQ "" => +OK
EXPIRETIME k => :-1
SET k v IFEQ => -ERR syntax error
SET k v NX IFEQ d => -ERR syntax error
SET k v XX IFEQ d => -ERR syntax error
SET k v IFEQ d EX 0 => -ERR invalid expire time in 'set' command
GET k => $1 d
RPUSH l a => :1
SET l v IFEQ a => {WRONGTYPE}
SET l v IFEQ a GET => {WRONGTYPE}
LLEN l => :1
MSETEX 2 a 1 b 2 XX => :0
MSETEX 2 a 1 b 2 EXAT 4000000000 NX => :1
MSETEX 2 c 3 b 4 NX => :0
MSETEX 2 a 5 c 6 XX => :0
MGET a b c => *3 $1 1 $1 2 $-1
MSETEX 3 a 5 c 6 c 7 KEEPTTL => :1
MGET a c => *2 $1 5 $1 7
EXPIRETIME a => :4000000000
EXPIRETIME c => :-1
MSETEX 2 b 8 l 9 XX => :1
EXPIRETIME b => :-1
GET l => $1 9
MSETEX 2 {{t}}a NX {{t}}b EX PXAT 4000000000001 => :1
MGET {{t}}a {{t}}b => *2 $2 NX $2 EX
PEXPIRETIME {{t}}b => :4000000000001
MSETEX 1 a v PXAT 1 => :1
EXISTS a => :0
MSETEX 1 a b c d => -ERR syntax error
MSETEX 1 a b NX XX => -ERR syntax error
MSETEX 1 a b GET => -ERR syntax error
MSETEX 1 a b IFEQ b => -ERR syntax error
MSETEX 1 a b EX 10 KEEPTTL => -ERR syntax error
MSETEX 1 a b EX 0 => -ERR invalid expire time in 'msetex' command
MSETEX 1 a b EX x => -ERR value is not an integer or out of range
COMMAND GETKEYS MSETEX 2 a 1 b 2 EX 5 => *2 $1 a $1 b
"""

REDIS_8 = """
MSETEX 0 a b => -ERR invalid numkeys value
MSETEX x a b => -ERR invalid numkeys value
MSETEX 3000000000 a b => -ERR invalid numkeys value
MSETEX 2 a b c => -ERR wrong number of key-value pairs
EXISTS a c => :0
"""

VALKEY_9 = f"""
SET k a => +OK
SET k v IFEQ a NX => -ERR syntax error
SET k v IFEQ a XX => -ERR syntax error
SET k v IFEQ b IFEQ a => -ERR syntax error
DELIFEQ k b => :0
DELIFEQ k a => :1
DELIFEQ k a => :0
DELIFEQ k "" => :0
RPUSH l a => :1
DELIFEQ l a => {WRONGTYPE}
"""

# Redis 7.0 has these commands, and other replies.
CHANGED = f"""
ZADD z 93.1 a 1e-7 b 1e17 c => :3
ZRANGE z 0 -1 WITHSCORES => *6 $1 b $4 1e-7 $1 a $4 93.1 $1 c $18 100000000000000000
ZSCAN z 0 MATCH a => *2 $1 0 *2 $1 a $4 93.1
EVAL "return {{double = 0.1}}" 0 => $3 0.1
RPUSH l a => :1
OBJECT ENCODING l => $8 listpack
CONFIG SET list-max-ziplist-size 1 => +OK
RPUSH l b => :2
OBJECT ENCODING l => $9 quicklist
CONFIG SET list-max-listpack-size -2 => +OK
LREM l -9223372036854775808 a => {NO_NEGATION}
LPOS l a RANK -9223372036854775808 => {NO_NEGATION}
BITCOUNT l x 1 => -ERR value is not an integer or out of range
XADD x 1-1 f v => $3 1-1
XADD x 2-1 f v => $3 2-1
XDEL x 2-1 => :1
XSETID x 1-5 => -ERR The ID specified in XSETID is smaller than current max_deleted_entry_id
XSETID x 2-1 => +OK
WAIT 0 9223372036854775807 => -ERR timeout is out of range
XREAD BLOCK 9223372036854775807 STREAMS x $ => -ERR timeout is out of range
CLIENT PAUSE 9223372036854775807 => -ERR timeout is out of range
EVAL "return redis.pcall('wait', 0, -1)" 0 => -ERR timeout is negative
HELLO 2 AUTH nobody wrong SETNAME "a b" => \
-ERR Client names cannot contain spaces, newlines or special characters.
HELLO 3
ZSCORE z a => ,93.1
"""

TABLES = [
    (CHANGED, {"Redis": (7, 4)}),
    (REDIS_7_2, {"Redis": (7, 2), "Valkey": (9, 0)}),
    (REDIS_7_4, {"Redis": (7, 4), "Valkey": (9, 0)}),
    (SCRIPTS_AND_CLIENTS, {"Redis": (7, 4)}),
    (POLLS, {"Redis": (7, 2), "Valkey": (9, 0)}),
    (LAST_ENTRY, {"Redis": (7, 4)}),
    (CONDITIONS, {"Redis": (8, 4), "Valkey": (9, 1)}),
    (REDIS_8, {"Redis": (8, 4)}),
    (VALKEY_9, {"Valkey": (9, 0)}),
]
