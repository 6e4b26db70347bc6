"""What each command of the load does to a state, and what it replies.

The model knows only the forms that forms.py draws. A command on several keys, such as MSET, counts
as one command for each key."""

import json

from modelled.values import EMPTY, NO_EXPIRY, SOON, Value

ERROR = "(an error)"
READS = set()
_COMMANDS = {}  # a name's kind of value, and its function


def command(kind, *names, reads=False):
    """Registers a function. With a `kind`, it gets the value and the words behind the key.
    Without one, it gets the state and all words behind the name."""
    def register(function):
        _COMMANDS.update({name: (kind, function) for name in names})
        READS.update(names if reads else ())
        return function
    return register


def keys_of(words):
    return words[1:3 if words[0] in ("RENAME", "COPY", "LMOVE", "SMOVE") else 2]


def run(state, words):
    """Changes the state, and returns the reply."""
    kind, function = _COMMANDS[words[0]]
    if kind is None:
        return function(state, *words[1:])
    key = words[1]
    existed = key in state
    value = state[key] if existed else Value(kind, EMPTY[kind]())
    if value.kind != kind:
        return ERROR
    reply = function(value, *words[2:])
    if value.data or (kind == "stream" and existed):
        state[key] = value
    else:
        state.pop(key, None)
    return reply


def expire(state, key):
    """Removes what was to expire soon."""
    if key not in state:
        return
    value = state[key]
    remove_named(value, *(name for name, at in value.field_expiries.items() if at == SOON))
    if value.expiry == SOON or (value.kind == "hash" and not value.data):
        del state[key]


def span(length, start, stop):
    start, stop = (index + length if index < 0 else index for index in (start, stop))
    return slice(max(start, 0), max(stop + 1, 0))


# --- keys of any kind

command(None, "DEL", "UNLINK")(lambda state, key: int(state.pop(key, None) is not None))
command(None, "EXISTS", reads=True)(lambda state, key: int(key in state))
command(None, "PEXPIRETIME", reads=True)(
    lambda state, key: state[key].expiry if key in state else -2)
command(None, "PEXPIRE")(lambda state, key, _: set_expiry(state, key, SOON))


@command(None, "TYPE", reads=True)
def type_name(state, key):
    return state[key].kind.replace("json", "ReJSON-RL") if key in state else "none"


@command(None, "PEXPIREAT")
def set_expiry(state, key, at):
    if key in state:
        state[key].expiry = at
    return int(key in state)


@command(None, "PERSIST")
def persist(state, key):
    return int(key in state and state[key].expiry != NO_EXPIRY
               and set_expiry(state, key, NO_EXPIRY))


@command(None, "RENAME")
def rename(state, key, target):
    if key not in state:
        return ERROR
    state[target] = state.pop(key)
    return "OK"


@command(None, "COPY")
def copy_key(state, key, target, _replace):
    if key in state:
        state[target] = state[key].copy()
    return int(key in state)


# --- strings

command("string", "GET", reads=True)(lambda value: value.data or None)
for _kind, _name in (("string", "STRLEN"), ("hash", "HLEN"), ("list", "LLEN"), ("set", "SCARD"),
                     ("zset", "ZCARD"), ("stream", "XLEN")):
    command(_kind, _name, reads=True)(lambda value: len(value.data))


@command(None, "SET", "MSET")
def set_string(state, key, text, option=None, time=None):
    if option == ("NX" if key in state else "XX"):
        return None
    kept = state[key].expiry if key in state else NO_EXPIRY
    expiry = {"PXAT": time, "PX": SOON, "KEEPTTL": kept}.get(option, NO_EXPIRY)
    state[key] = Value("string", str(text), expiry)
    return "OK"


@command(None, "MGET", reads=True)
def string_or_nil(state, key):
    return state[key].data if key in state and state[key].kind == "string" else None


@command("string", "GETSET", "GETDEL")
def exchange(value, text=""):
    old, value.data, value.expiry = value.data, str(text), NO_EXPIRY
    return old or None


@command("string", "APPEND")
def append(value, text):
    value.data += text
    return len(value.data)


@command("string", "SETRANGE")
def set_range(value, offset, text):
    value.data = value.data[:offset].ljust(offset, "\0") + text + value.data[offset + len(text):]
    return len(value.data)


def is_number(text):
    return text.lstrip("-").isdigit() and len(text) < 18


@command("string", "INCRBY")
def increment(value, step):
    if not is_number(value.data or "0"):
        return ERROR
    value.data = str(int(value.data or "0") + step)
    return int(value.data)


# --- hashes

command("hash", "HGET", reads=True)(lambda value, field: value.data.get(field))
command("hash", "HMGET", reads=True)(lambda value, *fields: [value.data.get(f) for f in fields])
command("hash", "HGETALL", reads=True)(lambda value: dict(value.data))
command("hash", "HSETNX")(
    lambda value, field, text: 0 if field in value.data else set_fields(value, field, text))
command("hash", "HPEXPIRE")(lambda value, _, *rest: set_field_expiry(value, SOON, *rest))


@command("hash", "HSET")
def set_fields(value, *words):
    before = len(value.data)
    for field, text in zip(words[::2], words[1::2]):
        value.data[field] = str(text)
        value.field_expiries.pop(field, None)
    return len(value.data) - before


@command("hash", "HDEL")
@command("zset", "ZREM")
@command("stream", "XDEL")
def remove_named(value, *names):
    before = len(value.data)
    for name in names:
        value.data.pop(name, None)
        value.field_expiries.pop(name, None)
    return before - len(value.data)


@command("hash", "HINCRBY")
def increment_field(value, field, step):
    old = value.data.get(field, "0")
    if not is_number(old):
        return ERROR
    value.data[field] = str(int(old) + step)
    return int(old) + step


@command("hash", "HPEXPIREAT")
def set_field_expiry(value, at, _fields, _count, field):
    if field not in value.data:
        return [-2]
    value.field_expiries[field] = at
    return [1]


@command("hash", "HPEXPIRETIME", reads=True)
def field_expiry(value, _fields, _count, field):
    return [value.field_expiries.get(field, NO_EXPIRY) if field in value.data else -2]


# --- lists and sets

command("list", "LPOP")(lambda value, count: pop(value.data, 0, count))
command("list", "RPOP")(lambda value, count: pop(value.data, -1, count))
command("list", "LPUSH")(lambda value, *items: insert(value, 0, items[::-1]))
command("list", "RPUSH")(lambda value, *items: insert(value, len(value.data), items))
command("set", "SISMEMBER", reads=True)(lambda value, member: int(member in value.data))
command("set", "SMEMBERS", reads=True)(lambda value: set(value.data))


def pop(items, end, count):
    return [items.pop(end) for _ in range(min(count, len(items)))] or None


def insert(value, index, items):
    value.data[index:index] = items
    return len(value.data)


@command("list", "LRANGE", reads=True)
def list_range(value, start, stop):
    return value.data[span(len(value.data), start, stop)]


@command("list", "LINDEX", reads=True)
def item_at(value, index):
    return value.data[index] if index < len(value.data) else None


@command("list", "LSET")
def set_item(value, index, item):
    if index >= len(value.data):
        return ERROR
    value.data[index] = item
    return "OK"


@command("list", "LTRIM")
def trim_list(value, start, stop):
    value.data = list_range(value, start, stop)
    return "OK"


@command("list", "LINSERT")
def insert_before(value, _before, pivot, item):
    if pivot not in value.data:
        return -1 if value.data else 0
    return insert(value, value.data.index(pivot), [item])


@command("list", "LREM")
def remove_items(value, _all, item):
    count = value.data.count(item)
    value.data = [other for other in value.data if other != item]
    return count


@command("set", "SADD")
def add_members(value, *members):
    new = set(members) - value.data
    value.data |= new
    return len(new)


@command("set", "SREM")
def remove_members(value, *members):
    old = value.data.intersection(members)
    value.data -= old
    return len(old)


def refuses_move(state, kind, key, target):
    return key in state and any(state[k].kind != kind for k in (key, target) if k in state)


@command(None, "LMOVE")
def move_item(state, key, target, _left, _right):
    if refuses_move(state, "list", key, target):
        return ERROR
    if key not in state:
        return None
    item, = run(state, ("LPOP", key, 1))
    run(state, ("RPUSH", target, item))
    return item


@command(None, "SMOVE")
def move_member(state, key, target, member):
    if refuses_move(state, "set", key, target):
        return ERROR
    if not run(state, ("SREM", key, member)):
        return 0
    run(state, ("SADD", target, member))
    return 1


# --- sorted sets and streams

command("zset", "ZSCORE", reads=True)(
    lambda value, member: str(value.data[member]) if member in value.data else None)
command("zset", "ZRANK", reads=True)(
    lambda value, member: ranked(value).index(member) if member in value.data else None)
command("zset", "ZREMRANGEBYRANK")(
    lambda value, *ends: remove_named(value, *ranked(value)[span(len(value.data), *ends)]))
command("stream", "XRANGE", reads=True)(
    lambda value, *_: [[name, ["f", text]] for name, text in value.data.items()])


def ranked(value):
    return sorted(value.data, key=lambda member: (value.data[member], member))


@command("zset", "ZADD")
def add_scores(value, *words):
    before = len(value.data)
    value.data.update(zip(words[1::2], words[::2]))
    return len(value.data) - before


@command("zset", "ZINCRBY")
def increment_score(value, step, member):
    value.data[member] = value.data.get(member, 0) + step
    return str(value.data[member])


@command("zset", "ZRANGE", reads=True)
def score_range(value, start, stop, _with_scores=None):
    members = ranked(value)[span(len(value.data), start, stop)]
    return [text for member in members for text in (member, str(value.data[member]))]


@command("zset", "ZPOPMIN")
def pop_lowest(value, count):
    reply = score_range(value, 0, count - 1)
    remove_named(value, *reply[::2])
    return reply


@command("stream", "XADD")
def add_entry(value, name, _field, text):
    value.data[name] = text
    return name


@command("stream", "XTRIM")
def trim_stream(value, _maxlen, length):
    return remove_named(value, *list(value.data)[:max(0, len(value.data) - length)])


# --- JSON documents

def json_command(name, if_missing, reads=False):
    """Registers a function that gets the document, the name in a path `$.m.name`, and the rest."""
    def register(function):
        def on_state(state, key, path, *rest):
            if key not in state:
                return if_missing
            if state[key].kind != "json":
                return ERROR
            return function(state[key], path.removeprefix("$.m."), *rest)
        return command(None, name, reads=reads)(on_state)
    return register


json_command("JSON.DEL", 0)(lambda value, name: int(value.data["m"].pop(name, None) is not None))
json_command("JSON.ARRLEN", ERROR, reads=True)(lambda value, _: [len(value.data["a"])])
json_command("JSON.ARRPOP", ERROR)(
    lambda value, _, end: [json.dumps(value.data["a"].pop(end)) if value.data["a"] else None])


@command(None, "JSON.SET")
def set_json(state, key, path, text):
    old = state.get(key)
    if old.kind != "json" if old else path != "$":
        return ERROR
    if path == "$":
        state[key] = Value("json", json.loads(text), old.expiry if old else NO_EXPIRY)
    else:
        old.data["m"][path.removeprefix("$.m.")] = json.loads(text)
    return "OK"


@json_command("JSON.GET", None, reads=True)
def get_json(value, name):
    if name == "$":
        return [value.copy().data]
    return [value.data["m"][name]] if name in value.data["m"] else []


@json_command("JSON.NUMINCRBY", ERROR)
def increment_json(value, _, step):
    value.data["n"] += step
    return [value.data["n"]]


@json_command("JSON.ARRAPPEND", ERROR)
def append_json(value, _, *texts):
    value.data["a"] += map(json.loads, texts)
    return [len(value.data["a"])]
