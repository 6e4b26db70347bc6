"""A group is four keys with one hash tag, and the judge of their replies."""

import collections
import itertools

from modelled import model
from modelled.values import SOON, copied, difference

MOST_STATES = 150
# These writes leave all elements alone that they do not name.
BY_NAME = set("HSET HSETNX HDEL HINCRBY HPEXPIREAT HPEXPIRE SADD SREM SMOVE ZADD ZINCRBY ZREM "
              "RPUSH LPUSH LINSERT LREM XADD XDEL PEXPIREAT PERSIST".split())


def states_after(state, call, may_evict):
    """The states that the call may have left, as far as its reply tells."""
    if call.outcome == "unknown":
        yield state
    present = [key for key in call.keys if may_evict and key in state]
    for count in range(len(present) + 1):
        for evicted in itertools.combinations(present, count):
            trial = {key: value.copy() if call.writes and key in call.keys else value
                     for key, value in state.items() if key not in evicted}
            reply = call.run(trial)
            if call.outcome == "unknown" or call.fits(reply):
                yield trial if call.writes else state


def explain(base, log, may_evict):
    """Returns the states that explain the log, and the first call that none explains, if any.
    Returns neither if there are too many states."""
    states = [copied(base)]
    for call in log:
        if call.outcome != "done" and not call.is_in_doubt():
            continue
        after = []
        for state in states:
            for found in states_after(state, call, may_evict):
                if found not in after:
                    after.append(found)
            if len(after) > MOST_STATES:
                return [], None
        if not after:
            return [], call
        states = after
    return states, None


class Group:
    """`base` is a known state, `log` has the calls since then, and `state` is what they make if
    all succeed. A group *rests* once its state is uncertain: nobody writes it any more. Of a
    *shared* group, which has several writers, only the agreement of the replicas is checked."""

    def __init__(self, mode, findings, db, name, is_shared=False):
        self.mode, self.findings = mode, findings
        self.db, self.name, self.is_shared = db, name, is_shared
        self.keys = [f"{{{name}}}{letter}" for letter in "abcd"]
        self.state, self.base, self.log = {}, {}, []
        self.earlier_calls = collections.deque(maxlen=60)
        self.rests = self.is_wrong = False
        self.expiring = {}  # for a key with a short expiry: when that has surely passed
        self.sizes = {}  # for each key: the number of elements towards which it grows or shrinks

    def awake_keys(self):
        return [key for key in self.keys if key not in self.expiring]

    def rebase(self):
        """Takes `state` for known."""
        self.earlier_calls += self.log
        self.base, self.log = copied(self.state), []

    def has_doubts(self):
        return any(call.is_in_doubt() for call in self.log)

    def judge(self):
        """Reports a reply that no order of events explains. Returns whether it could decide."""
        states, wrong = explain(self.base, self.log, self.mode.evicts)
        if len(states) == 1 and not self.mode.evicts and not self.has_doubts():
            self.state = states[0]
            return True
        self.rests = True
        # Outside a strict database, a write with an unknown outcome may also come late, and merge.
        if wrong is None or (self.has_doubts() and not self.mode.is_strict(self.db)):
            return bool(states)
        state = copied(self.base)
        calls = self.log[:self.log.index(wrong) + 1]
        *_, wanted = (call.run(state) for call in calls if call.outcome == "done")
        self.report(f"a wrong reply: wanted {difference(wanted, wrong.reply)}", wrong)
        return True

    def check_untouched(self, final_state):
        """Whatever became of the writes in doubt, the elements that no write names must stay."""
        for key, value in self.base.items():
            writes = [words for call in self.log for words in call.commands
                      if key in model.keys_of(words) and words[0] not in model.READS
                      and call.form != "time"]
            if value.expiry == SOON or any(words[0] not in BY_NAME for words in writes):
                continue
            named = {word for words in writes for word in words}
            final = final_state[key].elements() if key in final_state else {}
            lost = [name for name, content in value.elements().items()
                    if name not in named and value.field_expiries.get(name) != SOON
                    and (name not in final or final[name] != content)]
            if lost:
                self.report(f"{key} has lost {len(lost)} elements, such as {lost[0][:30]}")

    def report(self, what, wrong=None):
        self.is_wrong = True
        calls = [call for call in (*self.earlier_calls, *self.log)
                 if wrong is None or set(call.keys) & set(wrong.keys)]
        if wrong is not None:
            del calls[calls.index(wrong) + 5:]
        story = "".join(f"\n  {'!' if call is wrong else ' '} {call}" for call in calls[-16:])
        self.findings.report(f"database {self.db}, {self.name}: {what}{story}")
