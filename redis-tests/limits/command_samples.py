"""A sample of each command of the table, on large keys and with large arguments.

COMMAND DOCS gives the required arguments, so a new command gets a sample by itself. If that sample
is an error, the command needs a line in WRITTEN or LEFT_OUT."""

import hashlib
import json
from collections.abc import Iterator
from typing import Any

from cluster import Connection, ReplyError, pairs, wait_until

Words = list[Any]

# In a sample, K is the large key of the command's group, and D a key beside it. V is a free text,
# which is short in one load and large in another.
BY_NAME = {"value": "V", "element": "V", "member": "V", "message": "V", "item": "V", "pivot": "m",
           "member1": "m", "member2": "m", "field": "m", "path": "$.a", "start": 0, "stop": -1,
           "end": -1, "min": "-inf", "max": "+inf", "cursor": 0, "group": "g", "groupname": "g",
           "id": "1-1", "index": 0, "seconds": 9999, "milliseconds": 9999999, "radius": 9999,
           "unix-time-seconds": 4 * 10**9, "unix-time-milliseconds": 4 * 10**12,
           "destination": "D", "destkey": "D", "dst": "D", "newkey": "D", "pattern": "*",
           "master-name": "mymaster", "min-idle-time": 0, "context": "", "timeout": 0.001}
SCRIPT = "return redis.call('get', KEYS[1])"
SHA = hashlib.sha1(SCRIPT.encode()).hexdigest()
# The arguments of commands whose required ones are wrong, or show little. ; parts two samples.
WRITTEN = {
    "acl|dryrun": "default set K V", "acl|getuser": "large", "bf.reserve": "D 0.01 200000",
    "bf.scandump": "K 1", "bitfield": "K INCRBY u8 0 1", "bitop": "NOT D K",
    "client|setinfo": "LIB-NAME V", "client|setname": "V", "command|getkeys": "get V",
    "command|getkeysandflags": "get V", "config|get": "*", "copy": "K D REPLACE",
    "dyn.del": "D ''", "dyn.put": "D '' V",
    "dyn.restore-siblings": "D REPLACE 0 V", "getex": "K; K EX 9999",
    "eval": "SCRIPT 1 string V", "eval_ro": "SCRIPT 1 string V", "evalsha": "SHA 1 string V",
    "evalsha_ro": "SHA 1 string V", "fcall": "f 1 string V", "fcall_ro": "f 1 string V",
    "ft.aggregate": "index * LOAD *; index * LOAD * SORTBY 1 @n WITHCURSOR COUNT 1 MAXIDLE 100",
    "ft.info": "index", "ft.search": "index * LIMIT 0 999", "ft.tagvals": "index tag",
    "function|list": "WITHCODE", "function|load": "REPLACE LIBRARY", "geopos": "K m",
    "georadiusbymember": "K m 9999 km", "georadiusbymember_ro": "K m 9999 km",
    "geosearch": "K FROMMEMBER m BYRADIUS 9999 km",
    "geosearchstore": "D K FROMMEMBER m BYRADIUS 9999 km",
    "hincrby": "K n 1", "hincrbyfloat": "K n 1", "hrandfield": "K 9999 WITHVALUES",
    "hscan": "K 0 COUNT 9999", "json.arrappend": "K $.a J", "json.arrindex": "K $.a J",
    "json.arrinsert": "K $.a 0 J", "json.merge": "K $.s J", "json.mget": "K K $",
    "json.mset": "K $.s J", "json.numincrby": "K $.n 1", "json.nummultby": "K $.n 1",
    "json.set": "K $.s J", "json.strappend": "K $.s J", "lcs": "K D", "mget": "K K D",
    "pfadd": "K V", "pfdebug": "GETREG K", "ping": "V", "restore": "D 0 DUMP REPLACE",
    "restore-asking": "D 0 DUMP REPLACE", "scan": "0 COUNT 9999", "script|load": "SCRIPT",
    "script|show": "SHA", "set": "K V; K V GET; K V XX KEEPTTL", "slowlog|get": "-1",
    "sort": "list ALPHA; list ALPHA STORE D", "sort_ro": "list ALPHA", "srandmember": "K 9999",
    "sscan": "K 0 COUNT 9999", "wait": "0 1", "waitaof": "0 0 1", "xautoclaim": "K g c 0 0",
    "xgroup|create": "K V 0", "xgroup|createconsumer": "K g V", "xinfo|stream": "K FULL",
    "xrange": "K - +", "xread": "STREAMS K 0; BLOCK 1 STREAMS K 0",
    "xreadgroup": "GROUP g c STREAMS K 0; GROUP g c BLOCK 1 STREAMS K 0", "xrevrange": "K + -",
    "xsetid": "K 9-9", "xtrim": "K MAXLEN 1", "zlexcount": "K - +", "zrandmember": "K 9999",
    "zrangebylex": "K - +", "zrangestore": "D K 0 -1", "zremrangebylex": "K - +",
    "zrevrangebylex": "K + -", "zscan": "K 0 COUNT 9999",
    "blmove": "K {K}D LEFT LEFT 0.001", "brpoplpush": "K {K}D 0.001", "lmove": "K K LEFT RIGHT",
    "rpoplpush": "K K", "smove": "K {K}D V", "json.arrlen": "K $.a", "json.arrpop": "K $.a",
    "json.strlen": "K $.s", "setbit": "K 1 1",
    **dict.fromkeys("decr incr increx".split(), "D"),
    **dict.fromkeys("decrby incrby incrbyfloat".split(), "D 1"),
}
LEFT_OUT = {
    "ends the node, or changes the ring": """shutdown debug dyn.join dyn.leave dyn.remove
        dyn.replace dyn.upgrade cluster|forget cluster|meet swapdb sentinel|failover""",
    "takes away what the other samples need": """flushall flushdb function|delete function|flush
        script|flush ft.dropindex config|set""",
    "changes the state of its connection, or of others": """auth quit reset multi exec discard
        monitor sync client|pause client|reply client|kill client|caching script|debug
        dyn.backup""",
    "works on files, or with another server": """save bgsave acl|load acl|save config|rewrite
        migrate""",
    "succeeds only in a state that another command has begun": """script|kill function|kill
        hotkeys|start ft.create ft.cursor ft.aliasadd ft.aliasdel ft.aliasupdate bf.loadchunk
        dyn.restore-part function|restore dyn.resolver|set dyn.resolver|restore""",
    "needs the name of a node or an event": """dyn.plan dyn.usage cluster|replicas cluster|slaves
        latency|graph""",
    "needs an LFU policy": "object|freq",
    "computes for long, on no data": "pfselftest",
}


def required(argument: Any) -> Words:
    about = pairs(argument)
    kind, name = about["type"].decode(), about["name"].decode()
    if "optional" in about.get("flags", []):
        return []
    words: Words = [about["token"].decode()] if "token" in about else []
    if kind in ("oneof", "block"):
        parts = about["arguments"][:1 if kind == "oneof" else None]
        return words + [word for part in parts for word in required(part)]
    if kind == "pure-token":
        return words
    return words + [BY_NAME.get(name, "K" if kind == "key" else 1)]


def table_of(client: Connection) -> dict[str, dict[str, Any]]:
    table = {}
    for name, flat in pairs(client.call("COMMAND", "DOCS")).items():
        rows = pairs(pairs(flat).get("subcommands", [name, flat]))
        table.update({full_name: pairs(row) for full_name, row in rows.items()})
    return table


def call_with_room(client: Connection, words: Words) -> None:
    """The late writes of an earlier sample may fill a node for a moment."""
    def has_run() -> bool:
        reply = client.ask(*words)
        if isinstance(reply, ReplyError) and "used memory > 'maxmemory'" not in str(reply):
            raise reply
        return not isinstance(reply, ReplyError)
    wait_until(has_run, "the node has room again")


class Samples:
    """The samples for keys and texts of about `size` bytes."""

    def __init__(self, client: Connection, size: int) -> None:
        self.client = client
        self.large = text = "v" * size
        library = (f"#!lua name=large\n--{text}\nredis.register_function{{function_name='f', "
                   "flags={'no-writes'}, callback=function(k) return redis.call('get', k[1]) end}")
        string: list[Words] = [["SET", "K", text]]
        # A collection has one large element, and as many bytes in smaller ones.
        half, names = text[:size // 2], [f"{number:01000}" for number in range(size // 2000)]
        scored = [word for name in ["m", half, *names] for word in (1, name)]
        self.makers: dict[str, list[Words]] = {
            "string": string, "bitmap": string, "generic": string, "server": string,
            "transactions": string, "hyperloglog": [["PFADD", "K", *range(5000)]],
            "dynamo": [["DYN.RESTORE-SIBLINGS", "K", "REPLACE", 0, half, 0, half + "w"]],
            "list": [["RPUSH", "K", half, "m", *names, half]],
            "set": [["SADD", "K", "m", half, *names]],
            "hash": [["HSET", "K", "m", half, *(word for name in names for word in (name, 1))]],
            "sorted-set": [["ZADD", "K", *scored]],
            "geo": [["GEOADD", "K", *(w for name in scored[1::2] for w in (1, 1, name))]],
            "stream": [["XADD", "K", "1-1", "m", text], ["XGROUP", "CREATE", "K", "g", 0],
                       ["XREADGROUP", "GROUP", "g", "c", "STREAMS", "K", ">"]],
            "json": [["JSON.SET", "K", "$", json.dumps({"a": names, "s": half, "n": 1})]],
            "bf": [["BF.RESERVE", "K", 0.01, size * 3 // 4], ["BF.ADD", "K", "m"]]}
        self.shared: list[Words] = [
            ["DEL", "list"], ["SET", "string", text], ["RPUSH", "list", half, *names],
            *(["HSET", f"doc:{n}", "n", n, "tag", n, "v", half[:size // 8]] for n in range(8))]
        self.make_shared_keys()
        for command in (
                ("SCRIPT", "LOAD", SCRIPT), ("FUNCTION", "LOAD", library),
                ("ACL", "SETUSER", "large", "~" + half),
                "FT.CREATE index PREFIX 1 doc: SCHEMA n NUMERIC tag TAG".split()):
            client.call(*command)
        self.marks = {"SCRIPT": SCRIPT, "SHA": SHA, "LIBRARY": library, "''": "",
                      "DUMP": client.call("DUMP", "string")}
        # Late writes of one sample must not meet the next. So the samples take turns at these.
        self.keys = [{"K": f"{{K}}{n}", "D": f"{{D}}{n}", "{K}D": f"{{K}}D{n}"} for n in range(4)]

    def make_shared_keys(self) -> None:
        for command in self.shared:
            call_with_room(self.client, command)

    def make_key(self, group: str) -> None:
        self.client.call("DEL", *(key for keys in self.keys for key in keys.values()))
        for command in self.makers.get(group, []):
            call_with_room(self.client, [self.keys[0].get(word, word) for word in command])

    def __iter__(self) -> Iterator[tuple[str, str, Words]]:
        """Gives a title, the group for make_key, and the words."""
        table = table_of(self.client)
        left_out = " ".join(LEFT_OUT.values()).split()
        assert not {*left_out, *WRITTEN} - set(table), {*left_out, *WRITTEN} - set(table)
        for name, row in sorted(table.items()):
            if name in left_out:
                continue
            derived = [word for argument in row.get("arguments", []) for word in required(argument)]
            for rest in [one.split() for one in WRITTEN[name].split(";")] if name in WRITTEN else [
                    derived]:
                words = [*name.split("|"), *rest]
                for text in ("m", self.large)[:2 if {"V", "J"} & set(rest) else 1]:
                    self.keys.append(self.keys.pop(0))
                    marks = self.marks | self.keys[0] | {"V": text, "J": f'"{text}"'}
                    title = " ".join(map(str, words)) + ("" if text == "m" else ", large")
                    yield title, row["group"].decode(), [marks.get(word, word) for word in words]
