"""The forms of random commands. A word in capitals stands for itself, and one in lower case for
a choice from WORDS or KEYS. `a|b` is one of both, `a,b` is both, and `a?` may be missing.

No form depends on chance or on the clock. Hashes stay compact in Redis."""

# Kinds of keys. `key` is any of them.
KEYS = ["str", "num", "bits", "hash", "set", "ints", "zset", "list", "stream"]
# Only their own commands name these. The bytes of a HyperLogLog differ from Redis's, and ranges
# by name are undefined unless all scores are equal. SORT would end the order of ZSCAN in Redis.
# If XSETID goes below a trimmed entry, Redis's XTRIM misses entries. An encoding of Redis depends
# on the key's past, and so does its order of fields that have had an expiry.
PRIVATE_KEYS = ["hll", "lex", "geo", "scanned", "grown", "queue", "tags", "timed"]

WORDS = {
    "text": ["", "a", "b", "c", "ab", "hello world", "0", "1", "7", "-3", "2.5", "007", "\r\n\0",
             "x" * 60],
    "name": ["", "a", "b", "c", "d", "e", "id", "name", "email", "1", "2", "10", "-5", "01"],
    "int": [*range(-3, 12), 100, -70000, 2**40, 2**63 - 1, -2**63],
    "index": [*range(-5, 6), 0, -1, 100, -100, "x"],
    "count": [0, 1, 1, 2, 2, 3, 5, 100, -1],
    "some": [1, 2, 3, 100],
    "float": [0, 1, -1, 0.5, -2.25, "1e3", 10, "x"],
    "score": [0, 1, 1, 2, 3, -1, 1.5, -2.25, 100, "inf", "-inf", 0.1, 93.1, -0.81744, "1e-7",
              1700000000.123456, "1e23", 2**62, 2**63],
    "weight": [1, 2, 3, 0.5, 0.1],
    "bound": ["-inf", "+inf", "-inf", "+inf", 0, 1, "(1", 2, "(3", 100, "x"],
    "edge": ["-", "+", "-", "+", "[a", "(a", "[c", "(e", "[1", "x"],
    "pattern": ["*", "?", "[a-c]*", "*e*", "1*"],
    "letters": ["*", "[a-c]*", "*e*"],  # they make no other set look like one of integers
    "offset": [0, 1, 5, 7, 8, 31, 100, -1],
    "field": ["u1", "u8", "i5", "i16", "u63", "i64"],
    "second": [1, *range(4 * 10**9, 4 * 10**9 + 6)],
    "milli": [1, *range(4 * 10**12, 4 * 10**12 + 6000, 700)],
    "later": range(4 * 10**9, 4 * 10**9 + 6),
    "side": ["LEFT", "RIGHT"],
    "id": ["%d-%d" % (ms, sequence) for ms in range(1, 5) for sequence in range(4)],
    "next": ["1-*", "2-*", "3-*", "4-*", "4-*"],
    "from": ["-", "-", 0, 2, "(2-1", "4-1"],
    "to": ["+", "+", 2, "(4-1", 4],
    "group": ["g", "g", "g", "h"],
    "consumer": ["ann", "bob"],
    "degrees": [13.361389, 15.087269, 14.5123, 12.758489, 17.24151],
    "db": [0, 1],
    "long": ["a", 7, -70000, "x" * 5000],
    "tag": ["a", "b", "c", "x" * 64, "x" * 65],
    "divides": ["local q = ARGV[1] / ARGV[2] return {redis.call('echo', q), {double = q}}"],
}

# They fill the keys, so they come more often.
FILLING = """
SET str text
SET num int
HSET hash name text name,text? name,int?
SADD set name name? name?
SADD ints int int? int?
ZADD zset score name score,name? score,name?
LPUSH|RPUSH list text|int int? text?
XADD stream next name text
XGROUP CREATE stream group 0|0|$|id MKSTREAM?
XREADGROUP GROUP group consumer COUNT,count? NOACK|COUNT,1|COUNT,2? STREAMS stream >
"""

ANYWHERE = """
GET|GETDEL|STRLEN str|num|bits
SET str text NX|XX? GET? KEEPTTL|EXAT,later?
SETNX|GETSET|APPEND str text
GETEX str PERSIST|EXAT,second|PXAT,milli?
GETRANGE str index index
SETRANGE str offset text
MGET key str num?
MSET|MSETNX str text num,int?
LCS str str LEN|IDX|IDX,WITHMATCHLEN?
INCR|DECR num
INCRBY|DECRBY num int
INCRBYFLOAT num float
SETBIT bits offset 0|1
GETBIT bits offset
BITCOUNT bits index|index,index|index,index,BIT|index,index,X?
BITPOS bits 0|1 index|index,index|index,index,BIT|index,index,X?
BITOP AND|OR|XOR|NOT bits bits str?
BITFIELD bits OVERFLOW,SAT|OVERFLOW,FAIL? SET|INCRBY field offset index GET,field,offset?
PFADD hll name? int?
PFCOUNT|PFMERGE hll hll?
DEL|UNLINK key key?
EXISTS|TOUCH key key?
TYPE|PERSIST|EXPIRETIME|PEXPIRETIME key
EXPIREAT key second NX|XX|GT|LT?
PEXPIREAT key milli NX|XX|GT|LT?
RENAME|RENAMENX str,str|hash,hash|ints,ints|zset,zset|list,list|stream,stream
COPY str,str|hash,hash|set,set|zset,zset|list,list|stream,stream DB,db? REPLACE?
RENAME|COPY hash,hash|stream,stream
MOVE key db
SORT ints|list LIMIT,index,count? DESC? STORE,list?
HGET|HEXISTS|HSTRLEN hash name
HMGET|HDEL hash name name?
HSETNX|HMSET hash name text
HINCRBY hash name int
HINCRBYFLOAT hash name float
HGETALL|HKEYS|HVALS|HLEN hash
HSCAN hash 0 MATCH,pattern? COUNT,some? NOVALUES?
HSET,timed,name,text|HDEL,timed,name|HGET,timed,name|HLEN,timed
HEXPIREAT timed second NX|XX|GT|LT? FIELDS 1,name|2,name,name
HPERSIST|HEXPIRETIME|HPEXPIRETIME timed FIELDS 1,name|2,name,name
HRANDFIELD hash 1000 WITHVALUES?
SREM|SMISMEMBER set,name|ints,int int?
SISMEMBER set,name|ints,int
SCARD|SMEMBERS set|ints
SINTER|SUNION|SDIFF set|ints set|ints ints?
SINTERSTORE|SUNIONSTORE|SDIFFSTORE set,set,set|ints,ints,ints ints?
SINTERCARD 2 set|ints set|ints LIMIT,count?
SSCAN set|ints 0 MATCH,letters? COUNT 1000
SRANDMEMBER|SRANDMEMBER|SPOP set|ints 1000
ZADD zset NX|XX? GT|LT? CH? INCR? score name
ZINCRBY zset score name
ZREM|ZMSCORE zset name name?
ZSCORE|ZRANK|ZREVRANK zset name
ZRANK|ZREVRANK zset name WITHSCORE
ZCARD zset
ZCOUNT|ZREMRANGEBYSCORE zset bound bound
ZRANGE|ZREVRANGE zset index index WITHSCORES?
ZRANGE zset bound bound BYSCORE REV? LIMIT,index,count? WITHSCORES?
ZRANGEBYSCORE|ZREVRANGEBYSCORE zset bound bound WITHSCORES? LIMIT,index,count?
ZRANGESTORE zset zset index,index|bound,bound,BYSCORE REV?
ZREMRANGEBYRANK zset index index
ZPOPMIN|ZPOPMAX zset count?
ZMPOP 2 zset zset MIN|MAX COUNT,count?
ZUNION|ZINTER 2 zset zset|set WEIGHTS,weight,weight? AGGREGATE,MIN|AGGREGATE,MAX? WITHSCORES?
ZUNIONSTORE|ZINTERSTORE zset 2 zset zset|set WEIGHTS,weight,weight? AGGREGATE,MAX?
ZDIFF|ZINTERCARD|ZDIFFSTORE,zset 2 zset zset|set
ZADD|ZINCRBY scanned score name
ZSCAN scanned 0 MATCH,pattern? COUNT,some?
ZRANDMEMBER zset 1000 WITHSCORES?
ZADD lex 0 name 0 name
ZRANGEBYLEX|ZREVRANGEBYLEX lex edge edge LIMIT,index,count?
ZLEXCOUNT|ZREMRANGEBYLEX lex edge edge
GEOADD geo NX|XX? CH? degrees degrees name
GEOPOS|GEOHASH|GEODIST geo name name
GEOSEARCH geo FROMMEMBER,name|FROMLONLAT,15,14 BYRADIUS,200|BYBOX,400,300 KM WITHDIST? WITHHASH?
LPUSHX|RPUSHX list text
LPOP|RPOP list count?
LMPOP 2 list list side COUNT,count?
LLEN list
LINDEX list index
LRANGE|LRANGE|LTRIM list index index
LSET|LREM list index text
LINSERT list BEFORE|AFTER text|int text
LPOS list text|int RANK,index? COUNT,count? MAXLEN,count?
XADD stream NOMKSTREAM? MAXLEN,count|MINID,id? id|next name text
XLEN stream
XRANGE,stream,from,to|XREVRANGE,stream,to,from COUNT,count?
XREAD COUNT,count? STREAMS stream,id|stream,stream,0,id|stream,stream,id
XDEL stream id id?
XTRIM stream MAXLEN,count|MINID,id
XSETID,grown,id|XDEL,grown,id|XADD,grown,next,name,text
XGROUP SETID stream group 0|$|id ENTRIESREAD,count?
XGROUP DESTROY,stream,group|CREATECONSUMER,stream,group,consumer|DELCONSUMER,stream,group,consumer
XREADGROUP GROUP group consumer COUNT,count? STREAMS stream 0|id
XACK stream group id id?
XPENDING stream group from,to,count|from,to,count,consumer?
XCLAIM stream group consumer 0 id id? RETRYCOUNT,some? FORCE? JUSTID?
XAUTOCLAIM stream group consumer 0 0|id COUNT,some? JUSTID?
XINFO GROUPS,stream|CONSUMERS,stream,group|STREAM,stream|STREAM,stream,FULL
RPUSH,queue,long|SADD,tags,tag|DEL,queue,tags
OBJECT ENCODING queue|tags|scanned|grown
EVAL divides 1 key score score
"""

IN_ONE_SLOT = """
SMOVE set,set,name|ints,ints,int
LMOVE list list side side
RPOPLPUSH list list
SORT|SORT_RO set|ints|zset ALPHA LIMIT,index,count? DESC? GET,#?
"""

# Outside an EXEC, these would wait.
IN_EXEC = """
BLPOP|BRPOP list list 0
BLMOVE list list side side 0
BLMPOP 0 1 list side COUNT,some?
BZPOPMIN|BZPOPMAX zset zset 0
BZMPOP 0 1 zset MIN|MAX
"""
