"""Sends commands that block, such as BLPOP, and sees them wait."""
# mypy: allow-untyped-calls

from cluster import Connection, Node, wait_until


def blocked_clients(node: Node) -> int:
    with node.connect() as watcher:
        return int(watcher.call("INFO", "clients").split(b"blocked_clients:")[1].split()[0])


def block(node: Node, client: Connection, *command: object) -> Connection:
    """Returns the node's client once it waits in the command. A count of the blocked clients could
    not tell that: it may still include one that has just closed its connection."""
    number = client.call("CLIENT", "ID")
    client.send(*command)
    with node.connect() as watcher:
        wait_until(lambda: b" flags=b " in watcher.call("CLIENT", "LIST", "ID", number),
                   "the client waits")
    return client
