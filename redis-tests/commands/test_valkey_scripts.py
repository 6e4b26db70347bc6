"""Scripts and libraries as Valkey's manual writes them: with `server` and `os.clock`."""

import unittest

from cluster import Cluster

LIBRARY = """#!lua name=valkey
server.register_function('get', function(keys) return server.call('GET', keys[1]) end)
server.register_function('slow', function(keys)
  local start = os.clock()
  server.call('INCR', keys[1])
  while os.clock() - start < 0.1 do end
  return server.call('GET', keys[1])
end)"""


class ValkeyScripts(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Cluster(2, engine="memory"))
        cls.clients = [cls.enterClassContext(node.connect()) for node in cls.ring.nodes]

    def run_script(self, script):
        return self.clients[0].ask("EVAL", script, 0)

    def test_server_is_the_table_redis(self):
        self.assertEqual(self.run_script("return server == redis"), 1)
        self.assertEqual(
            self.run_script("return {server.SERVER_NAME, server.VALKEY_VERSION, "
                            "server.VALKEY_VERSION_NUM}"), [b"cartwheel", b"7.2.5", 0x070205])

    def test_a_function_that_waits_for_the_clock_ends_and_writes_once(self):
        self.clients[0].call("FUNCTION", "LOAD", LIBRARY)
        for count, client in enumerate(self.clients, 1):
            self.assertEqual(client.call("FCALL", "slow", 1, "k"), b"%d" % count)
            self.assertEqual(client.call("FCALL", "get", 1, "k"), b"%d" % count)

    def test_os_has_only_the_clock(self):
        self.assertEqual(self.run_script("return os.clock() > 0"), 1)
        self.assertEqual(
            self.run_script("local t = {} for name in pairs(os) do t[#t + 1] = name end return t"),
            [b"clock"])
        self.assertEqual(self.run_script("return type(os.time) .. type(os.execute)"), b"nilnil")

    def test_no_script_changes_them(self):
        for script in ("os.clock = 1", "server.call = 1", "rawset(os, 'x', 1)", "server = 1",
                       "setmetatable(os, {})"):
            self.assertRegex(str(self.run_script(script)), "readonly table|protected", script)

    def test_a_library_that_loads_has_no_clock_and_runs_no_command(self):
        for code, name in (("os.clock()", "os"), ("server.call('PING')", "call")):
            self.assertRegex(str(self.clients[0].ask("FUNCTION", "LOAD", "#!lua name=a\n" + code)),
                             f"nonexistent global variable '{name}'$")


if __name__ == "__main__":
    unittest.main()
