"""The commands and options of Redis 8.8 and Valkey 9.1 wait for level 3."""

import unittest

import samples
from cluster import Cluster

NEEDS_LEVEL = r"needs level 3\b.* send DYN.UPGRADE"
GATED = """DELEX {t}k; DIGEST {t}k; SET {t}k v IFNE a; SET {t}k v EX 99 IFDEQ 0123456789abcdef;
SET {t}k v IFDNE 0123456789abcdef; XACKDEL {t}s claim IDS 1 1; XDELEX {t}s IDS 1 1;
XNACK {t}s claim FAIL IDS 1 1; XADD {t}s NOMKSTREAM MAXLEN ~ 5 LIMIT 9 ACKED * f v;
XTRIM {t}s KEEPREF MAXLEN 5; XTRIM {t}s MINID 5 DELREF;
XREADGROUP GROUP claim c CLAIM 5 STREAMS {t}s >; BITOP DIFF {t}d {t}k {t}k;
BITOP diff1 {t}d {t}k {t}k; BITOP ANDOR {t}d {t}k {t}k; BITOP ONE {t}d {t}k;
ZUNION 1 {t}z AGGREGATE COUNT; ZINTERSTORE {t}d 1 {t}z WEIGHTS 2 AGGREGATE COUNT;
ZSCAN {t}z 0 NOSCORES; HSETEX {t}h NX FIELDS 1 a b; HSETEX {t}h FIELDS 1 a b XX"""
# The same words as keys, values and names.
FREE = """XGROUP CREATE {t}s claim 0 MKSTREAM; SET {t}k IFNE IFEQ IFNE; XADD {t}s * ACKED DELREF;
XREADGROUP GROUP claim claim STREAMS {t}s >; ZUNION 2 AGGREGATE COUNT; ZSCAN {t}z 0 MATCH NOSCORES;
HSETEX {t}h FIELDS 1 NX XX; CLIENT CAPA redirect; ACL SETUSER app +delex -xnack"""


def commands_of(text):
    return [command.split() for command in text.split(";")]


class AtLevel2(unittest.TestCase):

    def test_the_commands_work_after_the_rise(self):
        ring = Cluster(1, engine="memory", upgrade_delay=0)
        self.addCleanup(ring.stop)
        node = ring.nodes[0]
        samples.unpack(samples.FORMATS / "level2" / "memory-stopped.tar.xz", node.directory)
        ring.start()
        client = self.enterContext(node.connect())
        for command in commands_of(FREE):
            client.call(*command)
        for command in commands_of(GATED):
            self.assertRegex(str(client.ask(*command)), NEEDS_LEVEL, command)
            in_script = client.ask("EVAL", "return redis.call(unpack(ARGV))", 1, "t", *command)
            self.assertRegex(str(in_script), NEEDS_LEVEL, command)
            # Only a refusal at the coordinator aborts the transaction.
            replies = client.pipeline([["GET", "{t}k"], ["MULTI"], command, ["EXEC"]])
            self.assertRegex(str(replies[2]), NEEDS_LEVEL, command)
            self.assertIn("EXECABORT", str(replies[3]))
        client.call("DYN.UPGRADE")
        for command in commands_of(GATED):
            client.call(*command)
        self.assertEqual(client.call("ACL", "SETUSER", "app", "~*"), "OK")
        self.assertEqual(client.call("ACL", "DRYRUN", "app", "DELEX", "k"), "OK")


if __name__ == "__main__":
    unittest.main()
