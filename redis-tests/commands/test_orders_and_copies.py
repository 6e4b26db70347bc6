"""The order of small collections, and the groups of a copied stream, compared with redis-server."""

import unittest

from cluster import RedisServer, WithThreeNodes


class Compared(WithThreeNodes):
    def setUp(self):
        self.redis = self.enterContext(self.enterContext(RedisServer()).connect())
        self.ours = self.enterContext(self.cluster.nodes[0].connect())
        self.same("FLUSHALL")

    def same(self, *lines):
        for line in lines:
            self.assertEqual(self.ours.raw(*line.split()), self.redis.raw(*line.split()), line[:80])

    def test_a_field_keeps_its_place_until_it_is_removed(self):
        for write in ("HSET h id 1 name n email e created c id 2", "HSET h name m", "HSET h name o",
                      "HINCRBY h id 1", "HINCRBYFLOAT h id 0.5", "HDEL h email", "HSET h email e"):
            self.same(write, "HGETALL h", "HKEYS h", "HVALS h", "HSCAN h 0 COUNT 1",
                      "HRANDFIELD h 9")

    def test_the_largest_compact_hash_keeps_its_order_in_copies_and_dumps(self):
        self.same("HSET h " + " ".join("%064d %064d" % (i * 7 % 512, i) for i in range(512)),
                  "HSET h %064d new" % 7, "HSCAN h 0", "COPY h {h}2", "RENAME {h}2 b", "HKEYS b")
        for source, target in ((self.ours, self.redis), (self.redis, self.ours)):
            target.call("RESTORE", "restored", 0, source.call("DUMP", "h"))
            self.assertEqual(target.call("HKEYS", "restored"), self.redis.call("HKEYS", "h"))

    def test_the_order_outlasts_restarts_and_other_homes(self):
        for i, node in enumerate(self.cluster.nodes):
            self.ours = self.enterContext(self.cluster.nodes[i - 1].connect())
            node.stop()
            self.same("HSET h z%d 1 a%d 1 z0 %d" % (i, i, i), "HGETALL h")
            node.start()
            self.cluster.wait_ready()

    def test_integers_and_scores_ascend(self):
        self.same("SADD s 10 -3 7 9223372036854775807 0 200", "SADD t 8 7 10 -9", "SMEMBERS s",
                  "SSCAN s 0 COUNT 1", "SUNION s t", "SINTER s t", "SDIFF s t", "SRANDMEMBER s 9",
                  "SORT s BY nosort LIMIT 1 4", "SPOP s 9",
                  "ZADD z 3 a 1 b 2 d 2 c -1 e", "ZSCAN z 0 COUNT 1", "ZRANDMEMBER z 9")

    def test_a_copied_group_stays_ahead_of_its_stream(self):
        self.same("XGROUP CREATE a g 5 MKSTREAM", "RENAME a b", "XADD b 4 f v", "XADD b 6 f v",
                  "XREADGROUP GROUP g c STREAMS b >")

    def test_an_id_that_is_used_again_is_pending_once(self):
        for other in "bcde":
            read = "XREADGROUP GROUP g c STREAMS %s >"
            self.same("XADD a 5 f v", "XGROUP CREATE a g 0", read % "a", "XTRIM a MAXLEN 0",
                      "XSETID a 1", "XGROUP SETID a g 0", "RENAME a " + other,
                      "XADD %s 5 f w" % other, read % other, "XPENDING %s g" % other)

    def test_a_copied_stream_keeps_its_groups(self):
        for there, back in (("RENAME a %s", "RENAME %s a"), ("COPY a %s", "COPY %s a REPLACE")):
            for other in ("b", "{a}b"):
                self.same("DEL a " + other, *["XADD a %d f v" % i for i in range(1, 6)],
                          "XGROUP CREATE a g 0", there % other,
                          "XREADGROUP GROUP g c COUNT 4 STREAMS %s >" % other,
                          "XACK %s g 3" % other, "XTRIM %s MINID 2" % other, back % other,
                          "XINFO GROUPS a", "XPENDING a g", "XDEL a 2", "XADD a 6 f v",
                          "XREADGROUP GROUP g c STREAMS a 0", "XAUTOCLAIM a g d 0 0",
                          "XREADGROUP GROUP g c STREAMS a >", "XINFO GROUPS a")


if __name__ == "__main__":
    unittest.main()
