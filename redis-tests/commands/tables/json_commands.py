"""JSON commands with RedisJSON's replies. A line is `command => reply`, or
`command => RESP2 || RESP3`. Blanks part the words, and stand for CR LF. A bulk lacks its length.
`_` is the null of either protocol. An error need only begin with the given text."""

TABLE = r"""
JSON.SET k $.a 1 => -ERR new objects must be created at the root
JSON.SET k $ 1 XX => _
JSON.GET k => _
JSON.DEL k => :0
JSON.TYPE k => _ || *1 _
JSON.STRLEN k => _
JSON.ARRLEN k $ => -ERR could not perform this operation on a key that doesn't exist
JSON.DEBUG MEMORY k => :0
EXISTS k => :0
JSON.SET k $ {"b":1,"a":2} NX => +OK
JSON.SET k $ 1 NX => _
JSON.SET k $ 1 NX XX => -ERR syntax error
JSON.SET k $ {a:1} => -ERR invalid JSON
TYPE k => +ReJSON-RL
JSON.GET k . => {"b":1,"a":2}
JSON.GET k $ => [{"b":1,"a":2}]
JSON.GET k a .b a => {"a":2,".b":1}
JSON.GET k a $.x => {"a":[2],"$.x":[]}
JSON.GET k x => -ERR Path does not exist
JSON.GET k $[ => -ERR invalid JSON path at position 3
JSON.SET k $.x.y 1 => _
JSON.SET k $.x 1 XX => _
JSON.SET k $.a 1 NX => _
JSON.SET k $..x 1 => -ERR wrong static path
JSON.MSET k $.a [] k $.b [","] => +OK
JSON.SET k $.a[0] 1 => -ERR array index out of range
JSON.GET k INDENT > NEWLINE / SPACE ~ NOESCAPE => {/>"b":~[/>>","/>],/>"a":~[]/}
EXPIREAT k 32503680000 => :1
JSON.SET k $ {"f":{"a":{"a":1}}} => +OK
EXPIRETIME k => :32503680000
JSON.MERGE k $..a {"a":null} => +OK
JSON.GET k => {"f":{"a":{}}}
JSON.SET k $..a 3 => +OK
JSON.GET k => {"f":{"a":3}}
JSON.MERGE k f {"a":null,"b":{"c":null},"c":1,"d":1,"e":1,"f":1,"g":1,"h":1,"i":1} => +OK
JSON.GET k $.f['a','b','i'] => [{},1]
JSON.FORGET k $..* => :1
EXISTS k => :0
JSON.SET k $ [1512060373.222988,9223372036854775807,3.0] => +OK
JSON.NUMINCRBY k $[*] 1 => -ERR numeric overflow
JSON.NUMMULTBY k $[*] 1e308 => -ERR result is not a number
JSON.NUMINCRBY k $[0] "1" => -ERR bad input number
JSON.GET k => [1512060373.222988,9223372036854775807,3.0]
JSON.SET k $ [2,3.0,3] => +OK
JSON.ARRINDEX k $ 3 => *1 :2
JSON.ARRINDEX k . 3 0 -1 => :-1
JSON.ARRINSERT k $ 3 4 => *1 :4
JSON.ARRINSERT k $ -5 4 => -ERR index out of bounds
JSON.ARRAPPEND k . 5 6 => :6
JSON.ARRPOP k => 6
JSON.ARRPOP k $ -99 => *1 2
JSON.ARRTRIM k $ 1 -2 => *1 :2
JSON.GET k => [3,4]
JSON.ARRTRIM k . 2 9 => :0
JSON.ARRPOP k => _
JSON.SET k . {"n":1,"s":"é\n","t":true,"l":[0.1,null]} => +OK
JSON.TYPE k $.l.* => *2 number null || *1 *2 number null
JSON.TYPE k n => integer || *1 integer
JSON.NUMINCRBY k $['n','s'] 2 => [3,null] || *2 :3 _
JSON.NUMMULTBY k n 0.5 => 1.5 || *1 ,1.5
JSON.NUMINCRBY k s 1 => -ERR Path does not exist || *1 _
JSON.STRAPPEND k $.* "x" => *4 _ :4 _ _
JSON.STRAPPEND k s 1 => -WRONGTYPE
JSON.STRLEN k n => -WRONGTYPE
JSON.TOGGLE k ..* => false
JSON.TOGGLE k $['t','t'] => *2 :1 :1
JSON.OBJKEYS k => *4 n s t l
JSON.OBJLEN k x => _
JSON.RESP k l => *3 +[ 0.1 _ || *3 +[ ,0.1 _
JSON.DEBUG MEMORY k $.l => *1 :10
JSON.CLEAR k $..* => :2
JSON.GET k => {"n":0,"s":"é\nx","t":true,"l":[]}
SET text x => +OK
JSON.SET text $ {} => -WRONGTYPE
JSON.GET text => -WRONGTYPE
JSON.MSET a $ {} b $ {} text $ 1 => -WRONGTYPE
JSON.MSET a $ {} a $ { => -ERR invalid JSON
JSON.MSET a $ {} b => -ERR wrong number
EXISTS a b => :0
JSON.MSET a $ {} k n [] a n [] b $ 1 => +OK
JSON.ARRAPPEND a n 1 => :1
JSON.MGET a b k text none $.n => *5 [[1]] [] [[]] _ _
JSON.MGET a b n => *2 [1] _
JSON.MSET a $ {} a n[0] 2 b $ 3 => _
JSON.MGET a b . => *2 {} 3
JSON.MGET none a $[ => -ERR invalid JSON path
"""

# Texts on which the libraries for JSON differ.
ODD_TEXTS = [
    b' {"a": 1, "\\u0061": [1.50, -0, 1E2, 1e-999, 0e999]} ', b"1" + b"0" * 30, b"9" * 400,
    b"0." + b"0" * 400 + b"1e400", b"1e999", b"-", b"01", b"1.", b"1e", b"NaN", b"1\0", b"true\0",
    b"[]\0", b'"\0"', b'"\\u0000"', b'"\\ud83d\\ude00"', b'"\\ud83d"', b'"\\ude00"', b'"\\\'"',
    b'"\xed\xa0\x80"', b'"\xc0\x80"', b'"\xf4\x90\x80\x80"', b'"\xf0', b"\xef\xbb\xbf1", b"",
    b" ", b"[1,]", b"1 2", *(b"[" * depth + b"1" + b"]" * depth for depth in (128, 129, 100_000))]
