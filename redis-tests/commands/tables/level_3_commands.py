"""Further commands and options of Redis 8.8 and Valkey 9.1, in the form of later_commands.py."""

DIGESTS = """
SET k a => +OK
DIGEST k => $16 e6c632b61e964e1f
DIGEST none => $-1
RPUSH l a => :1
DIGEST l => -WRONGTYPE Operation against a key holding the wrong kind of value
DELEX l IFEQ a => -ERR Key should be of string type if conditions are specified
SET l a IFNE b => -WRONGTYPE Operation against a key holding the wrong kind of value
SET l a IFDNE b => -WRONGTYPE Operation against a key holding the wrong kind of value
DELEX l => :1
DELEX l => :0
DELEX none IFNE a => :0
DELEX none x a => :0
DELEX k x a => -ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE
DELEX k IFEQ => -ERR wrong number of arguments for 'delex' command
DELEX k IFDNE a => -ERR must be exactly 16 hexadecimal characters
DELEX k IFEQ b => :0
DELEX k IFNE a => :0
DELEX k IFDNE e6c632b61e964e1f => :0
DELEX k ifdeq E6C632B61E964E1F => :1
SET k a IFDEQ x => $-1
SET k a IFDNE x => +OK
SET k b IFDNE x => -ERR must be exactly 16 hexadecimal characters
SET k b IFNE a => $-1
SET k b IFDNE e6c632b61e964e1f GET => $1 a
SET k b IFDEQ e6c632b61e964e1f EXAT 4000000000 => +OK
SET k c IFDEQ e6c632b61e964e1f => $-1
SET k c IFNE a GET KEEPTTL => $1 b
EXPIRETIME k => :4000000000
SET k a IFNE b IFEQ a => -ERR syntax error
SET k a XX IFNE b => -ERR syntax error
SET k a IFNE => -ERR syntax error
MSETEX 1 k a IFNE b => -ERR syntax error
DELEX k IFNE a => :1
SET k a IFNE a => +OK
DELEX k IFEQ a => :1
COMMAND GETKEYSANDFLAGS DELEX k => *1 *2 $1 k *2 +RM +delete
COMMAND GETKEYSANDFLAGS DELEX k IFNE a => *1 *2 $1 k *2 +RW +delete
COMMAND GETKEYSANDFLAGS SET k v IFNE a => *1 *2 $1 k *2 +RW +update
HELLO 3
DIGEST k => _
"""

COMBINATIONS = """
MSET a 7z b c c ate => +OK
BITOP DIFF d a b c none => :3
BITFIELD_RO d GET u24 0 => *1 :1313280
BITOP DIFF d a => -ERR BITOP DIFF must be called with at least two source keys.
BITOP diff1 d a b c none => :3
BITFIELD_RO d GET u24 0 => *1 :4195429
BITOP diff1 d a => -ERR BITOP DIFF1 must be called with at least two source keys.
BITOP ANDOR d a b c none => :3
BITFIELD_RO d GET u24 0 => *1 :2322432
BITOP ANDOR d a => -ERR BITOP ANDOR must be called with at least two source keys.
BITOP ONE d a b c none => :3
BITFIELD_RO d GET u24 0 => *1 :1314405
BITOP ONE d a => :2
ZADD y 5 a inf b => :2
SADD s b c => :2
ZUNION 2 y s AGGREGATE COUNT WITHSCORES => *6 $1 a $1 1 $1 c $1 1 $1 b $1 2
ZINTER 2 y s WEIGHTS 2 3 AGGREGATE count WITHSCORES => *2 $1 b $1 5
ZUNIONSTORE d 2 y y AGGREGATE COUNT => :2
ZSCORE d a => $1 2
ZINTERSTORE d 1 y AGGREGATE COUNT AGGREGATE SUM => :2
ZSCORE d a => $1 5
ZDIFF 2 y s AGGREGATE COUNT => -ERR syntax error
"""

DELETIONS = """
XADD s 1 f v => $3 1-0
XADD s 2 f v => $3 2-0
XADD s 3 f v => $3 3-0
XADD s 4 f v => $3 4-0
XADD s 5 f v => $3 5-0
XADD s 6 f v => $3 6-0
XADD s 7 f v => $3 7-0
XADD s 8 f v => $3 8-0
XADD s 9 f v => $3 9-0
XDELEX s ACKED IDS 2 1 99 => *2 :1 :-1
XGROUP CREATE s g 0 => +OK
XGROUP CREATE s h 0 => +OK
XREADGROUP GROUP g c COUNT 7 STREAMS s >
XDELEX s ACKED IDS 3 2 9 99 => *3 :2 :2 :2
XACKDEL s g ACKED IDS 3 2 2 9 => *3 :2 :-1 :-1
XREADGROUP GROUP h c STREAMS s >
XACKDEL s h IDS 2 2 3 ACKED => *2 :1 :2
XACKDEL s g DELREF IDS 1 4 => *1 :1
XACK s h 4 => :0
XACKDEL s g IDS 1 5 => *1 :1
XDELEX s ACKED IDS 1 5 => *1 :2
XDELEX s DELREF IDS 1 5 => *1 :-1
XACK s h 5 => :0
XACK s g 7 => :1
XACK s h 7 9 => :2
XTRIM s MINID 7 ACKED => :0
XADD s ACKED MAXLEN 0 10 f v => $4 10-0
XLEN s => :5
XDELEX s IDS 1 7 => *1 :-1
XTRIM s KEEPREF MAXLEN 3 => :2
XTRIM s MAXLEN ~ 2 DELREF => :1
XPENDING s g => *4 :2 $3 3-0 $3 6-0 *1 *2 $1 c $1 2
XACKDEL s g IDS 1 3 => *1 :1
XACKDEL s none IDS 1 x => *1 :-1
XDELEX none IDS 2 1 x => *2 :-1 :-1
XDELEX s IDS 2 8 x => -ERR Invalid stream ID specified as stream command argument
XDELEX s IDS 0 1 => -ERR Number of IDs must be a positive integer
XDELEX s IDS 2 1 => -ERR The `numids` parameter must match the number of arguments
XDELEX s IDS 1 1 1 => -ERR syntax error
XDELEX s ACKED DELREF IDS 1 1 => -ERR syntax error
XTRIM s ACKED DELREF MAXLEN 0 => -ERR syntax error
XADD s ACKED ACKED 11 f v => -ERR Invalid stream ID specified as stream command argument
XLEN s => :2
"""

RELEASES = """
XADD s 1 f v => $3 1-0
XADD s 2 f v => $3 2-0
XADD s 3 f v => $3 3-0
XADD s 4 f v => $3 4-0
XNACK s g FAIL IDS 1 1 => -NOGROUP No such key 's' or consumer group 'g'
XGROUP CREATE s g 0 => +OK
XREADGROUP GROUP g c COUNT 1 CLAIM 0 STREAMS s > => *1 *2 $1 s *1 *4 $3 1-0 *2 $1 f $1 v :0 :0
XREADGROUP GROUP g c CLAIM 0 STREAMS s 0 => *1 *2 $1 s *1 *2 $3 1-0 *2 $1 f $1 v
XREADGROUP GROUP g c COUNT 2 STREAMS s >
XNACK s g SILENT IDS 2 1 4 => :1
XNACK s g FATAL IDS 1 2 => :1
XNACK s g FAIL RETRYCOUNT 7 IDS 1 3 => :1
XNACK s g FAIL IDS 2 4 9 FORCE => :1
XPENDING s g => *4 :4 $3 1-0 $3 4-0 *0
XPENDING s g IDLE 99999999999999 - + 9 => *4 *4 $3 1-0 $0  :-1 :1 *4 $3 2-0 $0  :-1 \
:9223372036854775807 *4 $3 3-0 $0  :-1 :7 *4 $3 4-0 $0  :-1 :0
XPENDING s g - + 9 "" => *0
XREADGROUP GROUP g c STREAMS s 0 => *1 *2 $1 s *0
XCLAIM s g d 99999999999999 2 => *1 *2 $3 2-0 *2 $1 f $1 v
XNACK s g FAIL IDS 1 2 => :1
XPENDING s g 2 2 1 => *1 *4 $3 2-0 $0  :-1 :9223372036854775807
XAUTOCLAIM s g d 99999999999999 0 COUNT 1 JUSTID => *3 $3 2-0 *1 $3 1-0 *0
XACK s g 3 4 => :2
XPENDING s g => *4 :2 $3 1-0 $3 2-0 *1 *2 $1 d $1 1
XNACK s g x IDS 1 1 => -ERR mode must be SILENT, FAIL, or FATAL
XNACK s g FAIL IDS 0 1 => -ERR numids must be a positive integer
XNACK s g FAIL IDS 2 1 => -ERR number of IDs doesn't match numids
XNACK s g FAIL IDS 1 x => -ERR Invalid stream ID specified as stream command argument
XNACK s g FAIL IDS 1 1 1 => -ERR Unrecognized XNACK option '1'
XNACK s g FAIL IDS 1 1 RETRYCOUNT -1 => -ERR Invalid RETRYCOUNT value, must be >= 0
XNACK s g FAIL FORCE FORCE FORCE => -ERR syntax error, expected IDS keyword
XREADGROUP GROUP g c CLAIM -1 STREAMS s > => -ERR min-idle-time must be a positive integer
XREADGROUP GROUP g c CLAIM x STREAMS s > => -ERR min-idle-time is not an integer or out of range
XREAD CLAIM 1 STREAMS s 0 => -ERR The CLAIM option is only supported by XREADGROUP. You called \
XREAD instead.
XDEL s 2 => :1
HELLO 3
XREADGROUP GROUP g c CLAIM 9999999 STREAMS s > => %1 $1 s *1 *4 $3 4-0 *2 $1 f $1 v :0 :0
XREADGROUP GROUP g c CLAIM 9999999 BLOCK 1 STREAMS s > => _
"""

VALKEY_9_1 = """
CLIENT CAPA redirect unknown => +OK
CLIENT CAPA => -ERR wrong number of arguments for 'client|capa' command
SCRIPT SHOW x => -NOSCRIPT No matching script.
SCRIPT LOAD "return 1" => $40 e0e1f9fabfc9d4800c877a703b823ac0578ff8db
SCRIPT SHOW E0E1F9FABFC9D4800C877A703B823AC0578FF8DB => $8 return 1
SCRIPT SHOW e0e1f9fabfc9d4800c877a703b823ac0578ff8dc => -NOSCRIPT No matching script.
ZADD z 1 a 2 b => :2
ZSCAN z 0 NOSCORES => *2 $1 0 *2 $1 a $1 b
ZSCAN z 0 noscores MATCH b => *2 $1 0 *1 $1 b
ZSCAN z 0 MATCH NOSCORES => *2 $1 0 *0
HSETEX h XX FIELDS 1 a b => :0
HSETEX h NX FXX FIELDS 1 a b => :0
EXISTS h => :0
HSETEX h NX FNX EX 1000 FIELDS 1 a b => :1
HSETEX h NX FIELDS 1 c d => :0
HSETEX h XX XX FNX FIELDS 1 c e => :1
HGETALL h => *4 $1 a $1 b $1 c $1 e
HSETEX h NX XX FIELDS 1 a b => -ERR syntax error
HSETEX z NX FIELDS 1 a b => -WRONGTYPE Operation against a key holding the wrong kind of value
"""

TABLES = [
    (DIGESTS, {"Redis": (8, 8)}),
    (COMBINATIONS, {"Redis": (8, 8)}),
    (DELETIONS, {"Redis": (8, 8)}),
    (RELEASES, {"Redis": (8, 8)}),
    (VALKEY_9_1, {"Valkey": (9, 1)}),
]
