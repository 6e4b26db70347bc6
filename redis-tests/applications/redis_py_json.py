"""Calls each JSON method of redis-py, in both protocols.
    python redis_py_json.py URL"""

import json
import pathlib
import sys
import tempfile
import warnings

import redis
from redis.commands.json.commands import JSONCommands


def check_methods(url, protocol):
    """Returns how many methods there are. Debian's version lacks RESP3, merge and mset."""
    client = redis.from_url(url, decode_responses=True, **{"protocol": 3} if protocol == 3 else {})
    methods = {name for name in vars(JSONCommands) if not name.startswith("_")}
    document = {"n": 1, "s": "é", "t": True, "l": [1]}
    with tempfile.TemporaryDirectory() as folder, client, warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)
        file = pathlib.Path(folder, "document.json")
        file.write_text("[1]")
        calls = [
            ("set", ("py", "$", document), True),
            ("get", ("py",), document),
            ("get", ("py", "$.n", "$.l"), {"$.n": [1], "$.l": [[1]]}),
            ("mget", (["py", "none"], "$.n"), [[1], None]),
            ("type", ("py", "$.n"), ["integer"] if protocol == 2 else [["integer"]]),
            ("numincrby", ("py", "$.n", 2), [3]),
            ("nummultby", ("py", ".n", 0.5), 1.5 if protocol == 2 else [1.5]),
            ("toggle", ("py", ".t"), False),
            ("strappend", ("py", "x", "$.s"), [3]),
            ("strlen", ("py", ".s"), 3),
            ("arrappend", ("py", "$.l", 2, {"a": 3}), [3]),
            ("arrinsert", ("py", ".l", 0, "x"), 4),
            ("arrindex", ("py", "$.l", 2), [2]),
            ("arrpop", ("py", ".l"), {"a": 3}),
            ("arrtrim", ("py", "$.l", 1, 2), [2]),
            ("arrlen", ("py", "$.*"), [None, None, None, 2]),
            ("objkeys", ("py",), list(document)),
            ("objlen", ("py", "$"), [4]),
            ("resp", ("py", ".l"), ["[", 1, 2]),
            ("debug", ("MEMORY", "py", ".l"), 5),
            ("clear", ("py", "$.l"), 1),
            ("delete", ("py", "$.l"), 1),
            ("merge", ("py", "$", {"s": None}), True),
            ("mset", ([("py", "$.n", 7), ("py2", "$", {})],), True),
            ("forget", ("py",), 1),
            ("set_file", ("py", "$", str(file)), True),
            ("set_path", ("$", folder), {str(file): True}),
            ("jsonset", ("py", "$[0]", 2), True),
            ("jsonget", ("py",), [2]),
            ("jsonmget", (["py"], "."), [[2]])]
        for name, arguments, right in calls:
            if name in methods:
                got = getattr(client.json(), name)(*arguments)
                assert got == right, (protocol, name, got)
    assert methods <= {call[0] for call in calls}, methods
    return len(methods)


if __name__ == "__main__":
    print(json.dumps({protocol: check_methods(sys.argv[1], protocol) for protocol in (2, 3)}))
