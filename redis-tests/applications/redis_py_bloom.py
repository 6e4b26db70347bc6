"""Calls each BF method of redis-py in both protocols.
    python redis_py_bloom.py URL"""

import json
import sys

import redis


def check_methods(url, protocol):
    """Returns what a copy of the filter finds."""
    client = redis.from_url(url, protocol=protocol)
    bf = client.bf()
    client.delete("filter", "fixed", "made", "copy")
    assert bf.reserve("filter", 0.001, 2, expansion=4)
    assert bf.create("fixed", 0.01, 10, noScale=True)
    assert bf.add("filter", "a") == 1
    assert bf.madd("filter", "a", "b", "c") == [0, 1, 1]
    assert bf.insert("made", ["a", "a"], capacity=5, error=0.1, expansion=3) == [1, 0]
    assert bf.insert("fixed", ["a"], noCreate=True) == [1]
    assert (bf.exists("filter", "c"), bf.exists("filter", "d"), bf.card("filter")) == (1, 0, 3)
    info = bf.info("filter")
    if protocol == 2:
        assert (info.capacity, info.filterNum, info.insertedNum) == (10, 2, 3)
        assert bf.info("fixed").expansionRate is None
    else:
        assert list(info.values()) == [10, 192, 2, 3, 4], info
    iterator, chunk = bf.scandump("filter", 0)
    while iterator != 0:
        bf.loadchunk("copy", iterator, chunk)
        iterator, chunk = bf.scandump("filter", iterator)
    return bf.mexists("copy", "a", "c", "d")


print(json.dumps({protocol: check_methods(sys.argv[1], protocol) for protocol in (2, 3)}))
