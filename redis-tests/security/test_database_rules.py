"""Valkey's rules that bind a user to databases: `db=`, `resetdbs` and `alldbs`."""

import unittest

from cluster import Cluster, pairs, wait_until
from configured import Configured

DENIED = "NOPERM No permissions to access database"
IN_SCRIPT = "ERR ACL failure in script: No permissions to access database"


class OnARing(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(
            Cluster(3, engine="memory", notify_keyspace_events="KEA"))

    def setUp(self):
        # The scripts of database 1 run at another node.
        self.node = self.ring.in_order_of("a", db=1)[-1]
        self.admin = self.enterContext(self.node.connect())
        self.admin.call("FLUSHALL")
        self.admin.call("ACL", "LOG", "RESET")
        self.admin.call("ACL", "DELUSER", "app")
        self.change("on nopass ~* &* +@all db=1,2")

    def change(self, rules):
        self.admin.call("ACL", "SETUSER", "app", *rules.split())

    def app(self, db=None):
        client = self.enterContext(self.node.connect())
        client.call("AUTH", "app", "any")
        if db is not None:
            client.call("SELECT", db)
        return client

    def assert_denied(self, client, lines):
        for line in lines.split(";"):
            self.assertEqual(str(client.ask(*line.split())), DENIED, line)

    def logged(self):
        return [tuple(pairs(entry)[name].decode() for name in ("reason", "context", "object"))
                for entry in self.admin.call("ACL", "LOG")]

    def test_database_0_is_closed(self):
        app = self.app()
        self.assert_denied(app, """GET a; SET a 1; DBSIZE; SCAN 0; FLUSHDB; WATCH a; EVAL x 0;
            FCALL f 0; MOVE a 1; COPY a b DB 1; FT._LIST; FT.SEARCH i *; DYN.GET a; DYN.CONFLICTS 0;
            DYN.EXPLAIN a; DYN.RESOLVER DEL a; CLUSTER GETKEYSINSLOT 0 1; MEMORY USAGE a""")
        self.assertEqual([str(reply) for reply in app.pipeline([["GET", "a"]] * 3)], [DENIED] * 3)
        self.assertEqual([app.call("PING"), app.call("PUBLISH", "a", "b")], ["PONG", 0])

    def test_no_command_reaches_another_database(self):
        app = self.app(1)
        app.call("SET", "a", 1)
        self.assert_denied(app, """SELECT 0; MOVE a 0; COPY a b DB 2 REPLACE DB 0; SWAPDB 1 0;
            FLUSHALL; DYN.BACKUP BEGIN; SYNC; DYN.IMPORT; DYN.LAYOUT 3 SPREAD FLUSH; SLOWLOG GET;
            DYN.STRICT 3 ON; SUBSCRIBE __keyspace@0__:a;
            PUBLISH __keyevent@0__:del a""")
        self.assertEqual(str(app.ask("SELECT", 99)), "ERR DB index is out of range")
        self.assertEqual([app.call("COPY", "a", "b", "DB", 2), app.call("MOVE", "a", 2)], [1, 1])
        replies = app.pipeline([["SELECT", 2], ["GET", "a"], ["SELECT", 0], ["GET", "b"]])
        self.assertEqual(replies[1::2], [b"1", b"1"])
        self.assertEqual(self.logged()[0], ("database", "toplevel", "0"))
        self.assertRegex(self.admin.call("INFO", "stats"), rb"acl_access_denied_db:[1-9]")

    def test_a_transaction_follows_its_selects(self):
        app = self.app()
        replies = app.pipeline([["MULTI"], ["SELECT", 1], ["SET", "a", 1], ["EXEC"]])
        self.assertEqual(replies[-1], ["OK", "OK"])
        self.change("db=1,99 (db=2 +select)")
        for commands in ([["SELECT", 0]], [["SELECT", 2], ["GET", "a"]],
                         [["SELECT", 2], ["SELECT", 99], ["GET", "a"]]):
            self.assertIn("EXECABORT", str(app.pipeline([["MULTI"], *commands, ["EXEC"]])[-1]))
        self.assertEqual(app.call("GET", "a"), b"1")

    def test_scripts_and_functions_obey(self):
        app = self.app(1)
        self.admin.call("FUNCTION", "LOAD", "REPLACE", "#!lua name=a\nredis.register_function("
                        "'f', function(_, words) return redis.call(unpack(words)) end)")
        for words in (["SELECT", 0], ["MOVE", "a", 0], ["COPY", "a", "b", "DB", 0]):
            for call in (["EVAL", "return redis.call(unpack(ARGV))"], ["FCALL", "f"]):
                self.assertIn(IN_SCRIPT, str(app.ask(*call, 1, "a", *words)))
        self.assertEqual(self.logged(), [("database", "lua", "0")])
        self.change("db=1 (db=2 +select)")
        script = "redis.call('SELECT', 2) return redis.call('GET', 'a')"
        self.assertIn("no permissions to run the 'get' command",
                      str(app.ask("EVAL", script, 1, "a")))
        check = "return redis.acl_check_cmd('SELECT', ARGV[1])"
        self.assertEqual([app.call("EVAL", check, 1, "a", db) for db in (0, 1)], [None, 1])

    def test_a_change_holds_for_open_connections(self):
        idle, queued, waiting, staying = self.app(1), self.app(1), self.app(1), self.app(2)
        queued.pipeline([["MULTI"], ["SET", "a", 1]])
        waiting.send_bytes(b"BLPOP list 0\r\nPING\r\n")
        staying.send("BLPOP", "list", 0)
        wait_until(lambda: b"blocked_clients:2" in self.admin.call("INFO", "clients"))
        self.change("db=2")
        self.assert_denied(idle, "GET a")
        self.assertIn("NOPERM ACLs rules changed", str(queued.ask("EXEC")))
        self.assertEqual([str(waiting.read()[1]), waiting.read()[1]], [DENIED, "PONG"])
        self.app(2).call("RPUSH", "list", "x")
        self.assertEqual(staying.read()[1], [b"list", b"x"])

    def test_a_waiting_client_is_refused_when_it_loses_a_key_or_the_command(self):
        self.admin.call("XGROUP", "CREATE", "group", "g", "$", "MKSTREAM")
        lines = ("BLPOP a 0", "BRPOP kept a 0", "BLMOVE kept a LEFT LEFT 0", "BZMPOP 0 1 a MIN",
                 "XREAD BLOCK 0 STREAMS a $", "XREAD BLOCK 0 STREAMS kept a $ $",
                 "XREADGROUP GROUP g c BLOCK 0 STREAMS group >")
        self.admin.call("DYN.STRICT", 2, "ON")
        self.addCleanup(self.admin.call, "DYN.STRICT", 2, "OFF")
        for loss, cause in (("resetkeys ~kept*", "access a key"), ("-@blocking", "to run the")):
            self.change("alldbs ~* +@all")
            waiting = [self.app({"BLMOVE": 1, "BZMPOP": 2}.get(line.split()[0])) for line in lines]
            for client, line in zip(waiting, lines):
                client.send(*line.split())
            wait_until(lambda: b"blocked_clients:7" in self.admin.call("INFO", "clients"))
            with self.ring.in_order_of("a", db=1)[0].connect() as other:
                other.call("ACL", "SETUSER", "app", *loss.split())
            for client in waiting:
                self.assertRegex(str(client.read()[1]), "^NOPERM .*" + cause)
        self.admin.call("RPUSH", "a", "x")
        self.assertEqual(self.admin.call("LLEN", "a"), 1)

    def test_bcast_names_only_its_own_keys(self):
        self.change("resetkeys ~own* %W~written")
        app = self.app()
        app.call("HELLO", 3)
        app.call("CLIENT", "TRACKING", "ON", "BCAST")
        for db, key in ((3, "own elsewhere"), (1, "secret"), (1, "own"), (2, "written")):
            self.admin.call("SELECT", db)
            self.admin.call("SET", key, 1)
        heard = set()
        while not heard >= {b"own", b"written"}:
            heard.update(app.read()[1][1] or ())
        self.assertEqual(heard, {b"own", b"written"})
        self.change("db=1")
        while app.read()[1][1] is not None:  # until it must forget all keys
            pass

    def test_events_and_monitor_show_only_its_databases(self):
        self.change("alldbs")
        by_name, by_pattern, monitor = self.app(), self.app(), self.app()
        by_name.send("SUBSCRIBE", "__keyevent@3__:set", "__keyevent@1__:set")
        by_name.read(), by_name.read()
        by_pattern.call("PSUBSCRIBE", "__keyspace*")
        self.change("db=1")
        monitor.call("MONITOR")
        for db, key in ((3, "secret"), (1, "own")):
            self.admin.call("SELECT", db)
            self.admin.call("SET", key, 1)
        self.assertEqual(by_name.read()[1], [b"message", b"__keyevent@1__:set", b"own"])
        self.assertEqual(by_pattern.read()[1][2], b"__keyspace@1__:own")
        while b'"own"' not in (line := monitor.read_line()):
            self.assertIn(b" [1 ", line)

    def test_hot_keys_are_those_of_its_databases(self):
        self.admin.call("HOTKEYS", "START", "METRICS", 1, "NET")
        for db, key in ((3, "secret"), (1, "own")):
            self.admin.call("SELECT", db)
            self.admin.call("SET", key, 1)
        self.admin.call("HOTKEYS", "STOP")
        self.assertIn("secret", str(self.admin.call("HOTKEYS", "GET")))
        shown = str(self.app().call("HOTKEYS", "GET"))
        self.assertEqual(("b'own'" in shown, "secret" in shown), (True, False))
        self.assert_denied(self.app(1), "COMMANDLOG GET 1 LARGE-REQUEST")

    def test_a_search_uses_only_the_selectors_of_its_database(self):
        self.admin.call("SELECT", 1)
        self.admin.call("FT.CREATE", "i", "SCHEMA", "t", "TAG")
        for key in ("own", "other"):
            self.admin.call("HSET", key, "t", "x")
        wait_until(lambda: self.admin.call("FT.SEARCH", "i", "*", "NOCONTENT")[0] == 2)
        self.change("db=2 (db=1 ~own +@all)")
        self.assertEqual(self.app(1).call("FT.SEARCH", "i", "*", "NOCONTENT"), [1, b"own"])


class Rules(Configured):

    def test_a_file_of_valkey_is_shown_and_saved(self):
        (self.folder / "users.acl").write_text(
            "user default on nopass ~* &* alldbs +@all\n"
            "user app on nopass ~* resetchannels DB=3,01,1 +@all (resetdbs +get) (alldbs +ping)\n")
        client = self.start("engine memory\naclfile users.acl\n")
        listed = [b"user app on nopass sanitize-payload ~* resetchannels db=1,3 +@all "
                  b"(resetchannels resetdbs -@all +get) (resetchannels -@all +ping)",
                  b"user default on nopass sanitize-payload ~* &* +@all"]
        client.call("ACL", "SAVE")
        client.call("ACL", "LOAD")
        self.assertEqual(client.call("ACL", "LIST"), listed)
        user = pairs(client.call("ACL", "GETUSER", "app"))
        self.assertEqual([one["databases"] for one in (user, *map(pairs, user["selectors"]))],
                         [b"db=1,3", b"resetdbs", b"alldbs"])

    def test_dryrun_judges_in_the_database_of_its_client(self):
        client = self.start("engine memory\n")
        client.call("ACL", "SETUSER", "app", "~*", "+@all", "db=1")
        for words, named in ((["GET", "a"], b"get"), (["SELECT", 5], b"5")):
            self.assertEqual(client.call("ACL", "DRYRUN", "app", *words),
                             b"User app has no permissions to access database " + named)
        client.call("SELECT", 1)
        self.assertEqual(client.call("ACL", "DRYRUN", "app", "GET", "a"), "OK")

    def test_a_wrong_list_is_refused(self):
        client = self.start("engine memory\n")
        for reason, rules in (("Syntax error", "db= db=1, db=,1 db=1,,2 db=a db=*"),
                              ("The provided database ID is out of range", "db=-1 db=2147483648")):
            for rule in rules.split():
                self.assertEqual(str(client.ask("ACL", "SETUSER", "app", rule)),
                                 f"ERR Error in ACL SETUSER modifier '{rule}': {reason}")


if __name__ == "__main__":
    unittest.main()
