"""A call is one command, a transaction or a script, with what the ring has replied."""

import json

from cluster import ReplyError
from modelled import model

# The table of retries in docs/applications.md. Any other error is a reply like all others.
DID_NOTHING = ("BUSY", "LOADING", "CROSSSLOT", "OOM",
               "EXECABORT Transaction discarded because of: BUSY",
               "EXECABORT Transaction discarded because of previous errors")
NO_CONNECTION = "no connection"
UNKNOWN = ("NOQUORUM", "MISCONF", NO_CONNECTION)
ANY = object()  # a reply that says nothing about this key
SCRIPT = """local replies, at = {}, 2
while at <= #ARGV do
  local count = tonumber(ARGV[at])
  replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + count))
  at = at + count + 1
end
if ARGV[1] == 'failing script' then error('on purpose') end
return replies"""
WHOLE = {"string": ("GET",), "hash": ("HGETALL",), "list": ("LRANGE", 0, -1), "set": ("SMEMBERS",),
         "zset": ("ZRANGE", 0, -1, "WITHSCORES"), "stream": ("XRANGE", "-", "+"),
         "json": ("JSON.GET", "$")}


def read_of_whole(kind, key):
    return (WHOLE[kind][0], key, *WHOLE[kind][1:])


def reads_of_key(kind, key):
    """The commands that show a key's value and expiry, or that it is missing."""
    return [read_of_whole(kind, key), ("PEXPIRETIME", key)] if kind in WHOLE else [("EXISTS", key)]


def is_error(reply, beginnings=""):
    return isinstance(reply, ReplyError) and str(reply).startswith(beginnings)


def as_text(reply):
    if isinstance(reply, list):
        return [as_text(part) for part in reply]
    return reply.decode("latin1") if isinstance(reply, bytes) else reply


def as_in_model(name, reply):
    if is_error(reply):
        return model.ERROR
    if name in ("HGETALL", "SMEMBERS") and isinstance(reply, list):
        names = reply[::2] if name == "HGETALL" else reply
        if len(set(names)) == len(names):
            return dict(zip(names, reply[1::2])) if name == "HGETALL" else set(names)
    if name in ("JSON.GET", "JSON.NUMINCRBY") and isinstance(reply, str):
        return json.loads(reply)
    return reply


class Call:
    """`form` is "command", "transaction", "script" or "failing script". `outcome` becomes "done",
    "refused" or "unknown". `reply` then has one reply for each command."""

    def __init__(self, form, commands):
        self.form = form
        self.commands = commands
        self.keys = sorted({key for words in commands for key in model.keys_of(words)})
        self.writes = any(words[0] not in model.READS for words in commands)
        self.outcome = self.reply = self.raw = self.port = None

    def run(self, state):
        """Runs it in the model."""
        replies = [model.run(state, words) for words in self.commands]
        return model.ERROR if self.form == "failing script" else replies

    def fits(self, reply):
        return self.reply is ANY or self.reply == reply

    def is_in_doubt(self):
        return self.writes and self.outcome == "unknown"

    def to_send(self):
        if self.form == "command":
            return self.commands
        if self.form == "transaction":
            return [("MULTI",), *self.commands, ("EXEC",)]
        words = (word for words in self.commands for word in (len(words), *words))
        return [("EVAL", SCRIPT, len(self.keys), *self.keys, self.form, *words)]

    def take(self, port, replies):
        """Takes the replies to `to_send`."""
        self.port = port
        self.raw = last = as_text(replies[-1])
        parts = last if self.form != "command" and isinstance(last, list) else [last]
        if is_error(last, DID_NOTHING):
            self.outcome = "refused"
        elif any(is_error(reply, UNKNOWN + DID_NOTHING) for reply in replies[:-1] + parts):
            self.outcome = "unknown"
        elif self.form == "failing script":
            self.outcome = "done"
            self.reply = model.ERROR if is_error(last) and "on purpose" in str(last) else last
        else:
            self.outcome = "done"
            self.reply = [as_in_model(words[0], part) for words, part in zip(self.commands, parts)]

    def __str__(self):
        text = "; ".join(" ".join(str(word)[:24] for word in words[:7]) for words in self.commands)
        return f"port {self.port}, {self.form} {text} -> {self.outcome} {str(self.raw)[:200]}"


class Expiry(Call):
    """Stands in a log where a short expiry of the key has passed."""

    def __init__(self, key):
        super().__init__("time", [("(expiry)", key)])
        self.outcome, self.reply = "done", ANY

    def run(self, state):
        model.expire(state, self.keys[0])
