"""Makes encoded commands from the forms of forms.py. A seed always gives the same ones."""

import forms
from cluster import encoded
from replies import LOOSE

TAGS = "abc"
CALL = "return redis.pcall(unpack(ARGV))"
WRONG_TYPE = 0.02  # the share of keys that are of any kind


def bulk(word):
    return encoded(word)[len(b"*1\r\n"):]


def keys_of(kinds, tags=TAGS):
    """Each seed puts its own digits in place of `__`."""
    return ["{%s}__%s%d" % (tag, kind, i) for kind in kinds for tag in tags for i in range(2)]


def parsed(table):
    """For each form, its parts. For each part, its choices. For each choice, its words."""
    def choices(part):
        given = [choice.split(",") for choice in part.rstrip("?").split("|")]
        return given + [[]] * len(given) if part.endswith("?") else given
    return [[choices(part) for part in line.split()] for line in table.strip().splitlines()]


class Words(dict):
    """The encoded choices for each word of a form, with keys that have these tags."""

    def __init__(self, tags):
        every = keys_of(forms.KEYS, tags)
        words = {**forms.WORDS, "key": every}
        for kind in forms.KEYS:
            words[kind] = keys_of([kind], tags) * int(len(forms.KEYS) / WRONG_TYPE) + every
        for kind in forms.PRIVATE_KEYS:
            words[kind] = keys_of([kind], tags)
        super().__init__({name: list(map(bulk, choices)) for name, choices in words.items()})

    def __missing__(self, word):
        assert word == word.upper(), word
        self[word] = [bulk(word)]
        return self[word]


class Generator:
    def __init__(self):
        self.random = None
        self.spread = Words(TAGS)
        self.slots = [Words(tag) for tag in TAGS]
        self.anywhere = parsed(forms.FILLING) * 4 + parsed(forms.ANYWHERE)
        self.in_one_slot = self.anywhere + parsed(forms.IN_ONE_SLOT) * 4
        # A nested reply must be the same bytes, and another database is another slot.
        excluded = {name.decode() for name in LOOSE} | {"MOVE", "COPY"}
        self.nested = [form for form in self.in_one_slot
                       if not any(choice[0] in excluded for choice in form[0])]
        self.in_exec = self.nested + parsed(forms.IN_EXEC) * 4

    def command(self, table, words, first=()):
        chance = self.random.random
        chosen = list(first)
        for part in table[int(chance() * len(table))]:
            for word in part[int(chance() * len(part))]:
                choices = words[word]
                chosen.append(choices[int(chance() * len(choices))])
        return b"*%d\r\n%s" % (len(chosen), b"".join(chosen))

    def commands(self, random, count):
        """At least `count` commands: single ones, transactions and scripts."""
        self.random = random
        made = []
        while len(made) < count:
            path = self.random.random()
            slot = self.random.choice(self.slots)
            if path < 0.7:
                made.append(self.command(self.anywhere, self.spread))
            elif path < 0.94:
                made.append(self.command(self.in_one_slot, slot))
            elif path < 0.98:
                script = (slot["EVAL"][0], bulk(CALL), slot["1"][0], slot["key"][0])
                made.append(self.command(self.nested, slot, script))
            else:
                queued = [self.command(self.in_exec, slot) for _ in range(5)]
                made += [encoded("MULTI"), *queued, encoded("EXEC")]
        return made


def reads_of_all_keys():
    """Commands that show the whole state of both databases."""
    reads = ["TYPE %s", "PEXPIRETIME %s", "GET %s", "HGETALL %s", "SMEMBERS %s", "LRANGE %s 0 -1",
             "ZRANGE %s 0 -1 WITHSCORES", "XINFO STREAM %s FULL COUNT 0"]
    kinds = [kind for kind in forms.KEYS + forms.PRIVATE_KEYS if kind not in ("hll", "timed")]
    lines = [read % key for key in keys_of(kinds) for read in reads]
    lines += ["PFCOUNT " + key for key in keys_of(["hll"])]
    lines += [f"{read} {key} {words} a b c" for key in keys_of(["timed"])
              for read, words in (("HMGET", ""), ("HPEXPIRETIME", "FIELDS 3"))]
    return [encoded(*line.split()) for db in (0, 1) for line in ("SELECT %d" % db, *lines)]
