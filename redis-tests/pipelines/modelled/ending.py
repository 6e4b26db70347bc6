"""The checks of a ring at rest, after the load and its faults."""

from cluster import PATIENT_SECONDS, pairs, wait_until
from modelled.calls import WHOLE, Call, Expiry, as_text, is_error, reads_of_key
from modelled.faults import FAST_REPAIR, set_repair_rate
from modelled.values import Value, difference


def value_of(kind, reply, expiry):
    if kind == "zset":
        reply = dict(zip(reply[::2], map(int, reply[1::2])))
    elif kind == "stream":
        reply = {name: fields[1] for name, fields in reply}
    return Value(kind, reply, expiry)


def knows_its_ring(node):
    try:
        with node.connect() as connection:
            return not is_error(connection.ask("EXISTS", "any key"), "LOADING")
    except ConnectionError:
        return False


class Ending:
    def __init__(self, ring, mode, findings, groups):
        self.ring, self.mode, self.findings, self.groups = ring, mode, findings, groups
        self.states = {}

    def check(self):
        if not self.mode.evicts:
            self.await_equal_replicas()
        self.check_final_values()
        if self.mode.evicts:
            return
        for node in self.ring.nodes[1:]:
            self.compare(node, self.groups, "another node's answer")
        for db in {group.db for group in self.groups}:
            self.check_listing(db)
        self.check_after_crash()

    def await_equal_replicas(self):
        """Background repair must do that alone: DYN.EXPLAIN repairs nothing."""
        set_repair_rate(self.ring, FAST_REPAIR)
        differing = [(group.db, key) for group in self.groups for key in group.keys]

        def differs(db, key):
            _, reply = connection.pipeline([("SELECT", db), ("DYN.EXPLAIN", key)])
            return is_error(reply) or any(not copy.get("same") and copy["role"] != b"fallback"
                                          for copy in map(pairs, pairs(reply)["replicas"]))

        def are_equal():
            differing[:] = [place for place in differing if differs(*place)]
            return not differing
        with self.ring.nodes[0].connect(PATIENT_SECONDS) as connection:
            wait_until(are_equal, lambda: f"equal replicas of {differing[:5]}", 3 * PATIENT_SECONDS)

    def read(self, node, connection, group):
        """Returns the group's state, and the calls that have read it."""
        connection.call("SELECT", group.db)
        kinds = []

        def knows_kinds():
            kinds[:] = connection.pipeline([("TYPE", key) for key in group.keys])
            return not any(map(is_error, kinds))
        wait_until(knows_kinds, lambda: f"the types of {group.name}: {kinds}")
        state, calls = {}, []
        for key, kind in zip(group.keys, (kind.replace("ReJSON-RL", "json") for kind in kinds)):
            commands = reads_of_key(kind, key)
            for words, reply in zip(commands, connection.pipeline(commands)):
                calls.append(Call("command", [words]))
                calls[-1].take(node.port, [reply])
                assert not is_error(reply), calls[-1]
            if kind in WHOLE:
                state[key] = value_of(kind, calls[-2].reply[0], calls[-1].reply[0])
        return state, calls

    def check_final_values(self):
        node = self.ring.nodes[0]
        with node.connect(PATIENT_SECONDS) as connection:
            for group in self.groups:
                self.states[group], calls = self.read(node, connection, group)
                if group.is_shared or group.is_wrong:
                    continue
                group.log += [*map(Expiry, group.keys), *calls]
                is_decided = group.judge()
                self.findings.count("groups judged " + ("whole" if is_decided else "in part"))
                if not is_decided and not self.mode.evicts:
                    group.check_untouched(self.states[group])

    def compare(self, node, groups, what, quorum=()):
        with node.connect(PATIENT_SECONDS) as connection:
            if quorum:
                connection.call("DYN.QUORUM", *quorum)
            for group in groups:
                state, _ = self.read(node, connection, group)
                for key in group.keys:
                    wanted, got = self.states[group].get(key), state.get(key)
                    if wanted != got:
                        self.findings.report(f"database {group.db}, {key}: {what} differs at port "
                                             f"{node.port}: {difference(wanted, got)}")

    def check_listing(self, db):
        live = sorted(key for group in self.groups if group.db == db for key in self.states[group])
        with self.ring.nodes[0].connect(PATIENT_SECONDS) as connection:
            connection.call("SELECT", db)
            listed = sorted(as_text(connection.call("KEYS", "*")))
            if listed != live:
                self.findings.report(f"database {db}: KEYS is wrong: {difference(live, listed)}")
                return
            wait_until(lambda: connection.call("DBSIZE") == len(live),
                       lambda: f"DBSIZE {len(live)} in database {db}: {connection.call('DBSIZE')}")

    def check_after_crash(self):
        """After kill -9 of all nodes, each one alone must have the values of its keys."""
        holders = {}
        with self.ring.nodes[0].connect() as connection:
            for group in self.groups:
                connection.call("SELECT", group.db)
                rows = connection.call("DYN.PREFLIST", group.keys[0])
                holders[group] = [] if self.mode.is_strict(group.db) else [row[2] for row in rows]
        for node in self.ring.nodes:
            node.process.kill()
        for node in self.ring.nodes:
            node.kill()
        for node in self.ring.nodes:
            node.start()
            wait_until(lambda node=node: knows_its_ring(node), node.log)
            own = [group for group in self.groups if node.port in holders[group]]
            self.compare(node, own, "a replica's own copy", ("R", 1, "W", 1))
            node.kill()
        if strict := [group for group in self.groups if self.mode.is_strict(group.db)]:
            self.ring.start()
            self.compare(self.ring.nodes[0], strict, "the value after kill -9 of all nodes")
